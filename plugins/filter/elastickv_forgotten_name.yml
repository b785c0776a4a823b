---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_forgotten_name
  author: The Elastickv authors
  short_description: Refuse the inventory of a second cluster that has other ports, but not another name
  description:
    - Refuse the inventory of a second cluster that has other ports, but not another name. It would replace the containers
      of the first cluster. C(facts) has the results of elastickv_host.
  positional: _input, facts
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    facts:
      description: A dictionary of dictionaries.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_forgotten_name(facts) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
