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
      description: C(groups) in the description.
      type: raw
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ groups | elastickv.cluster.elastickv_endpoint_warnings(hostvars) }}
RETURN:
  _value:
    description: See the description.
    type: list
