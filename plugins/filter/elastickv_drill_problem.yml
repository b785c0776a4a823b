---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_drill_problem
  author: The Elastickv authors
  short_description: Say why a drill cannot stop these hosts
  description:
    - Say why a drill cannot stop these hosts; empty when it can. C(chosen) are the hosts of the play.
  positional: _input, hosts, chosen, beyond_quorum, learners
  options:
    _input:
      description: The input, C(stopped), is a list of strings.
      type: list
      required: true
    hosts:
      description: A list of strings.
      type: list
      required: true
    chosen:
      description: A list of strings.
      type: list
      required: true
    beyond_quorum:
      description: True or false.
      type: bool
      required: true
    learners:
      description: A list of strings.
      type: list
      default: []
EXAMPLES: |
  result: >-
    {{ stopped | elastickv.cluster.elastickv_drill_problem(hosts, chosen, beyond_quorum) }}
RETURN:
  _value:
    description: A string.
    type: str
