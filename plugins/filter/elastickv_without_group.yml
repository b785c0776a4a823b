---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_without_group
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return a host pattern that matches only if the inventory has no host in the group elastickv.
