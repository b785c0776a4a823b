---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_drill_problem
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Say why a drill cannot stop these hosts; empty when it can. C(chosen) are the hosts of the play.
