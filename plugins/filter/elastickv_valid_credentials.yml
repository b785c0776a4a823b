---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_valid_credentials
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Say which credentials are valid and what to do next. C(previous) is the number of previous Redis passwords, and C(excluded)
      are the hosts that were not changed.
