---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_status_table
  author: The Elastickv authors
  short_description: Format the result of the module elastickv_info
  description:
    - Format the result of the module elastickv_info. C(containers) has the state of each container by node ID.
  positional: _input, containers
  options:
    _input:
      description: The input, C(info), is a dictionary.
      type: dict
      required: true
    containers:
      description: A dictionary of strings, or none.
      type: raw
EXAMPLES: |
  result: >-
    {{ info | elastickv.cluster.elastickv_status_table }}
RETURN:
  _value:
    description: A list of strings.
    type: list
