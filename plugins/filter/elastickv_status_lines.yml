---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_status_lines
  author: The Elastickv authors
  short_description: Return the output of C(elastickv status), and the containers that do not run
  description:
    - Return the output of C(elastickv status), and the containers that do not run.
    - When no node runs, C(status) is empty. Then the cluster ID comes from C(hosts), the results of C(elastickv_host). C(facts)
      has them by host.
  positional: _input, containers, hosts, facts
  options:
    _input:
      description: The input, C(status), is a list of strings.
      type: list
      required: true
    containers:
      description: A dictionary of strings.
      type: dict
      required: true
    hosts:
      description: A list of dictionaries.
      type: list
      default: []
    facts:
      description: A dictionary, or none.
      type: raw
EXAMPLES: |
  result: >-
    {{ status | elastickv.cluster.elastickv_status_lines(containers) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
