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
      description: C(nodes) in the description.
      type: list
      required: true
    status:
      description: C(status) in the description.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_turns(status) }}
RETURN:
  _value:
    description: See the description.
    type: list
