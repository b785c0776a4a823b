---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_archive_idle_seconds
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return how long it takes until a cluster that still runs, but is idle, has written to the archive again.
