---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_names
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the entries of a list, or of a text with commas, as C(-e name=n1,n2) and INI files pass them.
