---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_survived_zones
  author: The Elastickv authors
  short_description: Return the zones without which the voters still have a majority
  description:
    - Return the zones without which the voters still have a majority.
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_survived_zones }}
RETURN:
  _value:
    description: A list of strings.
    type: list
