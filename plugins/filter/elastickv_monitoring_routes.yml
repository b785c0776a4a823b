---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_monitoring_routes
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the configuration of Alertmanager with the receiver of this cluster, and those of other clusters in the C(present)
      configuration. C(suffix) comes from the name of the cluster, and C(label) is its label in the alerts.
