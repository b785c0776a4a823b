---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_stop_seconds
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return how long Docker must wait for a stopping node, which first drains and then needs C(to_end) seconds.
