---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_backup_contents
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return a line for each cluster that has data in the archive or the repository, and for each error.
