---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_peer_problems
  author: The Elastickv authors
  short_description: Return the connections between the hosts that fail
  description:
    - Return the connections between the hosts that fail. C(facts) are the results of elastickv_host, by host.
  options:
    _input:
      description: The input, C(facts), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_peer_problems }}
RETURN:
  _value:
    description: A list of strings.
    type: list
