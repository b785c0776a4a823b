---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_status_table
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Format the result of the module elastickv_info. C(containers) has the state of each container by node ID.
