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
      description: C(node) in the description.
      type: raw
      required: true
    nodes:
      description: C(nodes) in the description.
      type: list
      required: true
    tls:
      description: C(tls) in the description.
      type: str
      required: true
    bootstrap:
      description: C(bootstrap) in the description.
      type: bool
    process:
      description: C(process) in the description.
      type: bool
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_command(nodes, tls) }}
RETURN:
  _value:
    description: See the description.
    type: list
