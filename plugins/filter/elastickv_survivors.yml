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
      description: C(hosts) in the description.
      type: list
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: dict
      required: true
    inspected:
      description: C(inspected) in the description.
      type: str
      required: true
    checked:
      description: C(checked) in the description.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_survivors(hostvars, inspected, checked) }}
RETURN:
  _value:
    description: See the description.
    type: dict
