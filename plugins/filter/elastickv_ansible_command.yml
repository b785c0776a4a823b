---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_ansible_command
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the beginning of a command that runs a playbook as this one was run, from any directory.
