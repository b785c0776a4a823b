---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_topology
  author: The Elastickv authors
  short_description: Return one entry per host, in the order of the inventory
  description:
    - Return one entry per host, in the order of the inventory.
  positional: _input, hostvars
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_topology(hostvars) }}
RETURN:
  _value:
    description: A list of dictionaries.
    type: list
