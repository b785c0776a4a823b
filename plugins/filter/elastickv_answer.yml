---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_answer
  author: The Elastickv authors
  short_description: Return the C(status) and who was C(asked), from a loop of elastickv_info
  description:
    - Return the C(status) and who was C(asked), from a loop of elastickv_info.
  positional: _input, nodes
  options:
    _input:
      description: The input, C(results), is a list of dictionaries.
      type: list
      required: true
    nodes:
      description: A list of dictionaries.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ results | elastickv.cluster.elastickv_answer(nodes) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
