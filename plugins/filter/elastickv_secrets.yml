---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_secrets
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the text of the C(files) with secrets by their paths in this directory, the Redis C(passwords), and the text
      of a file for clients, C(passwords_oldest_first).
