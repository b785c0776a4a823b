---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_monitoring_problems
  author: The Elastickv authors
  short_description: Return the mistakes in the settings with which Prometheus would monitor these hosts
  description:
    - Return the mistakes in the settings with which Prometheus would monitor these hosts.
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
    {{ hosts | elastickv.cluster.elastickv_monitoring_problems(hostvars) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
