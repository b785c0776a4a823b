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
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    facts:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_name_problems(facts) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
