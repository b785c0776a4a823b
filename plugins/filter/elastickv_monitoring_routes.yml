---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_monitoring_routes
  author: The Elastickv authors
  short_description: Return the configuration of Alertmanager with the receiver of this cluster, and those of other clusters
    in the C(present) configuration
  description:
    - Return the configuration of Alertmanager with the receiver of this cluster, and those of other clusters in the C(present)
      configuration. C(suffix) comes from the name of the cluster, and C(label) is its label in the alerts.
    - The receiver of the cluster without a name also gets the alerts of all clusters that have no receiver.
  positional: _input, present, suffix, label
  options:
    _input:
      description: The input, C(receiver), is a dictionary.
      type: dict
      required: true
    present:
      description: A value of any type.
      type: raw
      required: true
    suffix:
      description: A string.
      type: str
      required: true
    label:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ receiver | elastickv.cluster.elastickv_monitoring_routes(present, suffix, label) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
