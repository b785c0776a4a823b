---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_node_problems
  author: The Elastickv authors
  short_description: Return the mistakes in the IDs, addresses, paths and zones
  description:
    - Return the mistakes in the IDs, addresses, paths and zones. The hosts are not examined while there are any.
  positional: _input, hostvars, resolve
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    resolve:
      description: A Python function, or none.
      type: raw
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_node_problems(hostvars) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
