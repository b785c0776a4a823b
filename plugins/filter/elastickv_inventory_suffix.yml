---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_inventory_suffix
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return what the name of the nodes' cluster adds to the default names, for hosts that are no nodes themselves.
