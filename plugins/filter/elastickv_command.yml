---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_command
  author: The Elastickv authors
  short_description: Return the flags of a node
  description:
    - Return the flags of a node. C(tls) is the value of --tls. A process has no mounts, so its paths differ.
  positional: _input, nodes, tls, bootstrap, process
  options:
    _input:
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
    nodes:
      description: A list of dictionaries.
      type: list
      required: true
    tls:
      description: A string.
      type: str
      required: true
    bootstrap:
      description: True or false.
      type: bool
      default: false
    process:
      description: True or false.
      type: bool
      default: false
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_command(nodes, tls) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
