---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint
  author: The Elastickv authors
  short_description: Return the settings of the endpoint on this host, for the modules
  description:
    - Return the settings of the endpoint on this host, for the modules. The hosts in C(joining) are about to become members,
      and those in C(leaving) still belong to a former cluster.
  positional: _input, groups, hostvars, joining, leaving
  options:
    _input:
      description: The input, C(host), is a string.
      type: str
      required: true
    groups:
      description: A dictionary of lists of strings.
      type: dict
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    joining:
      description: A list of strings.
      type: list
      default: []
    leaving:
      description: A list of strings.
      type: list
      default: []
EXAMPLES: |
  result: >-
    {{ host | elastickv.cluster.elastickv_endpoint(groups, hostvars) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
