---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint_problems
  author: The Elastickv authors
  short_description: Return the mistakes in the settings of the endpoints
  description:
    - Return the mistakes in the settings of the endpoints.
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
    {{ groups | elastickv.cluster.elastickv_endpoint_problems(hostvars) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
