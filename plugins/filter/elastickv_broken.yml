---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_broken
  author: The Elastickv authors
  short_description: Return the IDs of the nodes that do not answer or have a problem
  description:
    - Return the IDs of the nodes that do not answer or have a problem.
  options:
    _input:
      description: The input, C(status), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ status | elastickv.cluster.elastickv_broken }}
RETURN:
  _value:
    description: A list of strings.
    type: list
