---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_neighbor_warnings
  author: The Elastickv authors
  short_description: Warn about clusters without a memory limit on shared machines
  description:
    - Warn about clusters without a memory limit on shared machines. C(facts) has the results of elastickv_host.
  options:
    _input:
      description: The input, C(facts), is a dictionary of dictionaries.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_neighbor_warnings }}
RETURN:
  _value:
    description: A list of strings.
    type: list
