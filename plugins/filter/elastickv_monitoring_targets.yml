---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_monitoring_targets
  author: The Elastickv authors
  short_description: Return the nodes in the format of C(file_sd_configs)
  description:
    - Return the nodes in the format of C(file_sd_configs). The label C(job) replaces the name of their job.
  positional: _input, hostvars, cluster, job
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    cluster:
      description: A string.
      type: str
      required: true
    job:
      description: A string.
      type: str
      default: ''
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_monitoring_targets(hostvars, cluster) }}
RETURN:
  _value:
    description: A list of dictionaries.
    type: list
