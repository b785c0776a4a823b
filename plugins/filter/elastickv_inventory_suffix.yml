---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_inventory_suffix
  author: The Elastickv authors
  short_description: Return what the name of the nodes' cluster adds to the default names, for hosts that are no nodes themselves
  description:
    - Return what the name of the nodes' cluster adds to the default names, for hosts that are no nodes themselves.
  positional: _input, hostvars
  options:
    _input:
      description: The input, C(groups), is a dictionary of lists of strings.
      type: dict
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ groups | elastickv.cluster.elastickv_inventory_suffix(hostvars) }}
RETURN:
  _value:
    description: A string.
    type: str
