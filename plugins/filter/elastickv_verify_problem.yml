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
      description: C(answers) in the description.
      type: list
      required: true
    nodes:
      description: C(nodes) in the description.
      type: list
      required: true
    hosts:
      description: C(hosts) in the description.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ answers | elastickv.cluster.elastickv_verify_problem(nodes, hosts) }}
RETURN:
  _value:
    description: See the description.
    type: str
