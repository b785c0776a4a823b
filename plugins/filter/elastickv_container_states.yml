---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_container_states
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the state of each container by node ID, from the results of C(elastickv_host) by host.
