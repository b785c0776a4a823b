---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_cluster_name
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the value of elastickv_cluster_name in lower case and without spaces around it. An invalid name is an error,
      so that it never becomes a part of a path.
