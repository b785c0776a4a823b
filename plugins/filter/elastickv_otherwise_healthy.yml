---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_otherwise_healthy
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return whether all problems of the cluster, if it has any, are about nodes that do not answer.
