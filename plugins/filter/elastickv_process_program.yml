---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_process_program
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the command that runs elastickv with the credentials of a node that is a process on the controller.
