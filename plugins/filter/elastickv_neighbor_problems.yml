---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_neighbor_problems
  author: The Elastickv authors
  short_description: Return the ports, paths and memory limits with which a node cannot run beside the other clusters on its
    machine
  description:
    - Return the ports, paths and memory limits with which a node cannot run beside the other clusters on its machine. C(seen)
      is the result of elastickv_host.
  positional: _input, nodes, seen
  options:
    _input:
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
    nodes:
      description: A list of dictionaries.
      type: list
      required: true
    seen:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_neighbor_problems(nodes, seen) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
