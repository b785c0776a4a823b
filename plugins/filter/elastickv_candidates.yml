---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_candidates
  author: The Elastickv authors
  short_description: Return the nodes to ask
  description:
    - 'Return the nodes to ask: first the host that has answered last, and at the end the IDs in C(avoid). Nodes that do not
      run according to C(facts), the results of elastickv_host by host, are left out.'
  positional: _input, last, avoid, facts
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    last:
      description: A string.
      type: str
      required: true
    avoid:
      description: A list of strings.
      type: list
      required: true
    facts:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_candidates(last, avoid, facts) }}
RETURN:
  _value:
    description: A list of dictionaries.
    type: list
