---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_tls_environment
  author: The Elastickv authors
  short_description: Return the environment variables with which subcommands of elastickv use the certificate of this node
  description:
    - Return the environment variables with which subcommands of elastickv use the certificate of this node.
  positional: _input, directory
  options:
    _input:
      description: C(node) in the description.
      type: raw
      required: true
    directory:
      description: C(directory) in the description.
      type: str
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_tls_environment }}
RETURN:
  _value:
    description: See the description.
    type: dict
