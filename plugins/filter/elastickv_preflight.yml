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
      description: C(node) in the description.
      type: raw
      required: true
    seen:
      description: C(seen) in the description.
      type: dict
      required: true
    decision:
      description: C(decision) in the description.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_preflight(seen, decision) }}
RETURN:
  _value:
    description: See the description.
    type: list
