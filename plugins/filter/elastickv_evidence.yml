---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_evidence
  author: The Elastickv authors
  short_description: Combine the state of the hosts, which is in C(_elastickv_evidence), with the nodes' reports
  description:
    - Combine the state of the hosts, which is in C(_elastickv_evidence), with the nodes' reports.
    - A host that --limit excludes is treated like one that cannot be reached.
  positional: _input, hostvars, reports, visited
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    reports:
      description: A list of dictionaries.
      type: list
      required: true
    visited:
      description: A list of strings.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_evidence(hostvars, reports, visited) }}
RETURN:
  _value:
    description: A list.
    type: list
