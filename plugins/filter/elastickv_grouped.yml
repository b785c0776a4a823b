---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_grouped
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Show a problem that several hosts have in one line. Each text begins with its host and a colon.
