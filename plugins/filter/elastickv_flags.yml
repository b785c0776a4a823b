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
      description: C(node) in the description.
      type: raw
      required: true
    settings:
      description: C(settings) in the description.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_flags(settings) }}
RETURN:
  _value:
    description: See the description.
    type: list
