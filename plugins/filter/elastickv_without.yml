---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_without
  author: The Elastickv authors
  short_description: Say why the cluster has no quorum without the nodes with these IDs
  description:
    - Say why the cluster has no quorum without the nodes with these IDs; empty when it has one, or for learners.
  positional: _input, stopped
  options:
    _input:
      description: C(status) in the description.
      type: raw
      required: true
    stopped:
      description: C(stopped) in the description.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ status | elastickv.cluster.elastickv_without(stopped) }}
RETURN:
  _value:
    description: See the description.
    type: str
