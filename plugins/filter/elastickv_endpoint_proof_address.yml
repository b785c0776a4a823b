---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint_proof_address
  author: The Elastickv authors
  short_description: Return the Redis address of an endpoint that clients on this host can reach
  description:
    - Return the Redis address of an endpoint that clients on this host can reach; empty if there is none.
  positional: _input, groups, hostvars
  options:
    _input:
      description: C(clients_on) in the description.
      type: str
      required: true
    groups:
      description: C(groups) in the description.
      type: raw
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ clients_on | elastickv.cluster.elastickv_endpoint_proof_address(groups, hostvars) }}
RETURN:
  _value:
    description: See the description.
    type: str
