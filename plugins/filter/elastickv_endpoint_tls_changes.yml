---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint_tls_changes
  author: The Elastickv authors
  short_description: Report whether a running node has another value of --tls than the inventory
  description:
    - Report whether a running node has another value of --tls than the inventory.
  positional: _input, hostvars
  options:
    _input:
      description: The input, C(groups), is a dictionary of lists of strings.
      type: dict
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ groups | elastickv.cluster.elastickv_endpoint_tls_changes(hostvars) }}
RETURN:
  _value:
    description: True or false.
    type: bool
