---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint_certificate_names
  author: The Elastickv authors
  short_description: Return what the certificates of the nodes need for the clients of the endpoints, which pass TLS through
  description:
    - Return what the certificates of the nodes need for the clients of the endpoints, which pass TLS through.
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
    {{ groups | elastickv.cluster.elastickv_endpoint_certificate_names(hostvars) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
