---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_monitoring_jobs
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the C(scrape_configs) of this cluster, and those of other clusters in the C(present) configuration of Prometheus.
      A cluster whose file is not among the C(target_files) was removed.
