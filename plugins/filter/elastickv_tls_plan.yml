---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_tls_plan
  author: The Elastickv authors
  short_description: Return the modes of all nodes after each step from the present ones to the wanted one
  description:
    - Return the modes of all nodes after each step from the present ones to the wanted one. In each step, the nodes can be
      restarted one after the other. C(facts) has the results of elastickv_host by host.
  positional: _input, facts, wanted
  options:
    _input:
      description: C(hosts) in the description.
      type: list
      required: true
    facts:
      description: C(facts) in the description.
      type: dict
      required: true
    wanted:
      description: C(wanted) in the description.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_tls_plan(facts, wanted) }}
RETURN:
  _value:
    description: See the description.
    type: list
