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
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    facts:
      description: A dictionary.
      type: dict
      required: true
    wanted:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_tls_plan(facts, wanted) }}
RETURN:
  _value:
    description: A list of dictionaries of strings.
    type: list
