---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint_addresses
  author: The Elastickv authors
  short_description: Return the addresses from which the endpoints connect to the nodes
  description:
    - Return the addresses from which the endpoints connect to the nodes.
  positional: _input, hostvars
  options:
    _input:
      description: C(groups) in the description.
      type: raw
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ groups | elastickv.cluster.elastickv_endpoint_addresses(hostvars) }}
RETURN:
  _value:
    description: See the description.
    type: list
