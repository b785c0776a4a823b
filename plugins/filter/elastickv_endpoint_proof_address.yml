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
      description: The input, C(clients_on), is a string.
      type: str
      required: true
    groups:
      description: A dictionary of lists of strings.
      type: dict
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ clients_on | elastickv.cluster.elastickv_endpoint_proof_address(groups, hostvars) }}
RETURN:
  _value:
    description: A string.
    type: str
