---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint_warnings
  author: The Elastickv authors
  short_description: Return what works, but is not advisable
  description:
    - Return what works, but is not advisable. The settings must have no C(problems).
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
    {{ groups | elastickv.cluster.elastickv_endpoint_warnings(hostvars) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
