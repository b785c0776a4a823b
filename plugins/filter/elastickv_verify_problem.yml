---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_verify_problem
  author: The Elastickv authors
  short_description: Say what is wrong with the results of C(elastickv_verify) on these hosts
  description:
    - Say what is wrong with the results of C(elastickv_verify) on these hosts; empty when nothing is.
  positional: _input, nodes, hosts
  options:
    _input:
      description: The input, C(answers), is a list of dictionaries.
      type: list
      required: true
    nodes:
      description: A list of dictionaries.
      type: list
      required: true
    hosts:
      description: A list of strings.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ answers | elastickv.cluster.elastickv_verify_problem(nodes, hosts) }}
RETURN:
  _value:
    description: A string.
    type: str
