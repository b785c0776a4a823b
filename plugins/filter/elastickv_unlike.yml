---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_unlike
  author: The Elastickv authors
  short_description: Return the first of each group of hosts that have the same flags and environment, apart from secrets
  description:
    - Return the first of each group of hosts that have the same flags and environment, apart from secrets.
    - Hosts that serve their metrics on the same port of their own addresses are alike.
  positional: _input, hostvars
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_unlike(hostvars) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
