---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_snapshot
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the ID of a backup in the result of C(elastickv-backup list). It gets a new ID when it is verified.
