---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_suffix
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return what a value of elastickv_cluster_name adds to the default names, such as -shop; empty without a name.
