---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_restore_continuation
  author: The Elastickv authors
  short_description: Return the command that continues an unfinished restore
  description:
    - Return the command that continues an unfinished restore. C(ansible) is ansible-playbook with its options.
  positional: _input, ansible
  options:
    _input:
      description: The input, C(record), is a dictionary.
      type: dict
      required: true
    ansible:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ record | elastickv.cluster.elastickv_restore_continuation(ansible) }}
RETURN:
  _value:
    description: A string.
    type: str
