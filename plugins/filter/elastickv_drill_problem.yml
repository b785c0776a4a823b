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
      description: C(stopped) in the description.
      type: list
      required: true
    hosts:
      description: C(hosts) in the description.
      type: list
      required: true
    chosen:
      description: C(chosen) in the description.
      type: list
      required: true
    beyond_quorum:
      description: C(beyond_quorum) in the description.
      type: bool
      required: true
    learners:
      description: C(learners) in the description.
      type: list
EXAMPLES: |
  result: >-
    {{ stopped | elastickv.cluster.elastickv_drill_problem(hosts, chosen, beyond_quorum) }}
RETURN:
  _value:
    description: See the description.
    type: str
