---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_cluster_name_problem
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Say what is wrong with elastickv_cluster_name on these hosts; empty if all of them have the same valid name.
