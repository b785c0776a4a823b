---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_bytes
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Read a size as Docker does, such as 2g, 2GB or 2 GiB. An empty text is 0.
