---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_container_states
  author: The Elastickv authors
  short_description: Return the state of each container by node ID, from the results of C(elastickv_host) by host
  description:
    - Return the state of each container by node ID, from the results of C(elastickv_host) by host.
  positional: _input, facts
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    facts:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_container_states(facts) }}
RETURN:
  _value:
    description: A dictionary of strings.
    type: dict
