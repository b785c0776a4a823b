---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_console_lines
  author: The Elastickv authors
  short_description: Say how to open the web console of this node, unless it is off
  description:
    - Say how to open the web console of this node, unless it is off.
  positional: _input, tls
  options:
    _input:
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
    tls:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_console_lines(tls) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
