---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_monitoring_targets
  author: The Elastickv authors
  short_description: Return the nodes in the format of C(file_sd_configs)
  description:
    - Return the nodes in the format of C(file_sd_configs).
  positional: _input, hostvars, cluster
  options:
    _input:
      description: C(hosts) in the description.
      type: list
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: dict
      required: true
    cluster:
      description: C(cluster) in the description.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_monitoring_targets(hostvars, cluster) }}
RETURN:
  _value:
    description: See the description.
    type: list
