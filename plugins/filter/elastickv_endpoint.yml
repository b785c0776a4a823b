---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the settings of the endpoint on this host, for the modules. The hosts in C(joining) are about to become members,
      and those in C(leaving) still belong to a former cluster.
