---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_without_group
  author: The Elastickv authors
  short_description: Return a host pattern that matches only if the inventory has no host in the group elastickv
  description:
    - Return a host pattern that matches only if the inventory has no host in the group elastickv.
  options:
    _input:
      description: The input, C(groups), is a dictionary of lists of strings.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ groups | elastickv.cluster.elastickv_without_group }}
RETURN:
  _value:
    description: A string.
    type: str
