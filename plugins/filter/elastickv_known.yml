---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_known
  author: The Elastickv authors
  short_description: Return the variables of all roles
  description:
    - Return the variables of all roles. Any other variable that begins with elastickv_ is a mistake.
  options:
    _input:
      description: The input, C(roles), is a string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ roles | elastickv.cluster.elastickv_known }}
RETURN:
  _value:
    description: A list of strings.
    type: list
