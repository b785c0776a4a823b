---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_static_problems
  author: The Elastickv authors
  short_description: Return all mistakes that the controller can find
  description:
    - Return all mistakes that the controller can find. C(known) are the names of all variables.
  positional: _input, hostvars, known, resolve
  options:
    _input:
      description: C(hosts) in the description.
      type: list
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: dict
      required: true
    known:
      description: C(known) in the description.
      type: list
      required: true
    resolve:
      description: C(resolve) in the description.
      type: raw
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_static_problems(hostvars, known) }}
RETURN:
  _value:
    description: See the description.
    type: list
