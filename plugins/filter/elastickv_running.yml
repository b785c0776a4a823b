---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_running
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the hosts whose nodes run, with the command that runs elastickv there. Healthy nodes come first, and with C(healthy)
      there are no others.
