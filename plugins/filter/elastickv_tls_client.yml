---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_tls_client
  author: The Elastickv authors
  short_description: Return the options of C(docker run) with which subcommands of elastickv use the certificate of this node
  description:
    - Return the options of C(docker run) with which subcommands of elastickv use the certificate of this node.
  options:
    _input:
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_tls_client }}
RETURN:
  _value:
    description: A list of strings.
    type: list
