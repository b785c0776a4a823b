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
      description: The input, C(status), is a dictionary.
      type: dict
      required: true
    stopped:
      description: A list of strings.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ status | elastickv.cluster.elastickv_without(stopped) }}
RETURN:
  _value:
    description: A string.
    type: str
