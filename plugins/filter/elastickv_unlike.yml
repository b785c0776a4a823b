---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_unlike
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the first of each group of hosts that have the same flags and environment, apart from secrets.
