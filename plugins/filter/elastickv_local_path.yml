---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_local_path
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return an absolute path. A relative one is looked for in the current directory, then beside the inventory and the playbook;
      if it exists nowhere, it is in the current directory.
