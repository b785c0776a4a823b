---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_cluster_name_problem
  author: The Elastickv authors
  short_description: Say what is wrong with elastickv_cluster_name on these hosts
  description:
    - Say what is wrong with elastickv_cluster_name on these hosts; empty if all of them have the same valid name.
  positional: _input, hostvars
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_cluster_name_problem(hostvars) }}
RETURN:
  _value:
    description: A string.
    type: str
