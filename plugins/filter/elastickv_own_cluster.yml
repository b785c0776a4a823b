---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_own_cluster
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return which of the given clusters has taken the place of the others.
