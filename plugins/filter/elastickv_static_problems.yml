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
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    known:
      description: A list of strings.
      type: list
      required: true
    resolve:
      description: A Python function.
      type: raw
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_static_problems(hostvars, known) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
