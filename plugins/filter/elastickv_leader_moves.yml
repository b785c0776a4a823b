---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_leader_moves
  author: The Elastickv authors
  short_description: Return the transfers of leadership that spread the leaders over the machines, each with the C(host),
    the C(container) and the C(id) of the new leader, and the C(addresses) of its cluster
  description:
    - Return the transfers of leadership that spread the leaders over the machines, each with the C(host), the C(container)
      and the C(id) of the new leader, and the C(addresses) of its cluster.
    - C(results) has the result of the module elastickv_clusters by host. Without C(all_clusters), only the leader of the
      inventory's own cluster moves. A leader moves only to a machine that has at least two leaders fewer than its own.
  positional: _input, results, all_clusters
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    results:
      description: A dictionary.
      type: dict
      required: true
    all_clusters:
      description: True or false.
      type: bool
      default: false
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_leader_moves(results) }}
RETURN:
  _value:
    description: A list of dictionaries.
    type: list
