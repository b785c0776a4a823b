---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_engine_plan
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the C(packages) to install, whether daemon.json needs new C(options), and whether to C(start) Docker.
