---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_old_names
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the old names among the used ones, and warn about each. Every callback plugin shows such a warning.
