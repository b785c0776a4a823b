---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_survivors
  author: The Elastickv authors
  short_description: Like C(sources), but only compare the nodes
  description:
    - Like C(sources), but only compare the nodes.
  positional: _input, hostvars, inspected, checked
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    inspected:
      description: A string.
      type: str
      required: true
    checked:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_survivors(hostvars, inspected, checked) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
