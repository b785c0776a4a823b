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
      description: C(host) in the description.
      type: str
      required: true
    groups:
      description: C(groups) in the description.
      type: raw
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: raw
      required: true
    joining:
      description: C(joining) in the description.
      type: list
    leaving:
      description: C(leaving) in the description.
      type: list
EXAMPLES: |
  result: >-
    {{ host | elastickv.cluster.elastickv_endpoint(groups, hostvars) }}
RETURN:
  _value:
    description: See the description.
    type: dict
