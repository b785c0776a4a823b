---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_restore_check
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the C(record) of the interrupted run that this one continues, and the C(problems) that forbid the run.
