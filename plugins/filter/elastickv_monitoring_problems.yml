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
      description: C(hosts) in the description.
      type: list
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_monitoring_problems(hostvars) }}
RETURN:
  _value:
    description: See the description.
    type: list
