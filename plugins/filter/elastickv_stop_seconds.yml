---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_stop_seconds
  author: The Elastickv authors
  short_description: Return how long Docker must wait for a stopping node, which first drains and then needs C(to_end) seconds
  description:
    - Return how long Docker must wait for a stopping node, which first drains and then needs C(to_end) seconds.
  options:
    _input:
      description: The input, C(to_end), is a whole number.
      type: int
      required: true
EXAMPLES: |
  result: >-
    {{ to_end | elastickv.cluster.elastickv_stop_seconds }}
RETURN:
  _value:
    description: A whole number.
    type: int
