---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_otherwise_healthy
  author: The Elastickv authors
  short_description: Return whether all problems of the cluster, if it has any, are about nodes that do not answer
  description:
    - Return whether all problems of the cluster, if it has any, are about nodes that do not answer.
  options:
    _input:
      description: The input, C(status), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ status | elastickv.cluster.elastickv_otherwise_healthy }}
RETURN:
  _value:
    description: True or false.
    type: bool
