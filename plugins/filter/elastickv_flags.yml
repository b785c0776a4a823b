---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_flags
  author: The Elastickv authors
  short_description: Return the command of the container, with the flags in the order of the guide
  description:
    - Return the command of the container, with the flags in the order of the guide.
  positional: _input, settings
  options:
    _input:
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
    settings:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_flags(settings) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
