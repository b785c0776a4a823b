---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_sources
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Choose the newest data, or say in C(refusal) why the cluster must not be recovered. C(table) shows all data.
