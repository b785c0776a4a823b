---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_neighbor_problems
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the ports, paths and memory limits with which a node cannot run beside the other clusters on its machine. C(seen)
      is the result of elastickv_host.
