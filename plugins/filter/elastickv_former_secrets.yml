---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_former_secrets
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the C(passwords) and C(access_keys) that were in the files C(before), and are not any more.
