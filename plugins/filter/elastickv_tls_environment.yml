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
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
    directory:
      description: A string.
      type: str
      default: /run/tls
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_tls_environment }}
RETURN:
  _value:
    description: A dictionary of strings.
    type: dict
