---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_static_warnings
  author: The Elastickv authors
  short_description: Return what works, but is not advisable
  description:
    - Return what works, but is not advisable.
  positional: _input, hostvars
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary, or none.
      type: raw
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_static_warnings }}
RETURN:
  _value:
    description: A list of strings.
    type: list
