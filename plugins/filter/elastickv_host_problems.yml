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
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
    seen:
      description: A dictionary.
      type: dict
      required: true
    limits:
      description: A dictionary.
      type: dict
      required: true
    window:
      description: A list of numbers.
      type: list
      default: []
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_host_problems(seen, limits) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
