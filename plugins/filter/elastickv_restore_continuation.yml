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
      description: C(record) in the description.
      type: dict
      required: true
    ansible:
      description: C(ansible) in the description.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ record | elastickv.cluster.elastickv_restore_continuation(ansible) }}
RETURN:
  _value:
    description: See the description.
    type: str
