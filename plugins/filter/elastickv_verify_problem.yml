---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_verify_problem
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Say what is wrong with the results of C(elastickv_verify) on these hosts; empty when nothing is.
