---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_name_problems
  author: The Elastickv authors
  short_description: Return the addresses that are names, and with which the nodes could not reach each other
  description:
    - Return the addresses that are names, and with which the nodes could not reach each other.
  positional: _input, facts
  options:
    _input:
      description: C(nodes) in the description.
      type: list
      required: true
    facts:
      description: C(facts) in the description.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_name_problems(facts) }}
RETURN:
  _value:
    description: See the description.
    type: list
