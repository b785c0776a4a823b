---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_without
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Say why the cluster has no quorum without the nodes with these IDs; empty when it has one, or for learners.
