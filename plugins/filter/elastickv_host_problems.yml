---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_host_problems
  author: The Elastickv authors
  short_description: Return the problems of one host, from the result of C(elastickv_host)
  description:
    - Return the problems of one host, from the result of C(elastickv_host).
  positional: _input, seen, limits, window
  options:
    _input:
      description: C(node) in the description.
      type: raw
      required: true
    seen:
      description: C(seen) in the description.
      type: dict
      required: true
    limits:
      description: C(limits) in the description.
      type: dict
      required: true
    window:
      description: C(window) in the description.
      type: list
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_host_problems(seen, limits) }}
RETURN:
  _value:
    description: See the description.
    type: list
