---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_turns
  author: The Elastickv authors
  short_description: Sort nodes that are to be changed
  description:
    - 'Sort nodes that are to be changed: broken ones first, and the leader last.'
  positional: _input, status
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    status:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_turns(status) }}
RETURN:
  _value:
    description: A list of dictionaries.
    type: list
