---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_preflight
  author: The Elastickv authors
  short_description: Return the problems of one host, with the limits in its variables
  description:
    - Return the problems of one host, with the limits in its variables.
  positional: _input, seen, decision
  options:
    _input:
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
    seen:
      description: A dictionary.
      type: dict
      required: true
    decision:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_preflight(seen, decision) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
