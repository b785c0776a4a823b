---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_monitoring_jobs
  author: The Elastickv authors
  short_description: Return the C(scrape_configs) of this cluster, and those of other clusters in the C(present) configuration
    of Prometheus
  description:
    - Return the C(scrape_configs) of this cluster, and those of other clusters in the C(present) configuration of Prometheus.
      A cluster whose file is not among the C(target_files) was removed.
  positional: _input, present, target_files
  options:
    _input:
      description: The input, C(own), is a list of dictionaries.
      type: list
      required: true
    present:
      description: A value of any type.
      type: raw
      required: true
    target_files:
      description: A list of strings.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ own | elastickv.cluster.elastickv_monitoring_jobs(present, target_files) }}
RETURN:
  _value:
    description: A list of dictionaries.
    type: list
