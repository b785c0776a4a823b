---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_archive
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the absolute C(path) of the archive, and the C(sha256) that it should have.
