---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_host_problems
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the problems of one host, from the result of C(elastickv_host).
