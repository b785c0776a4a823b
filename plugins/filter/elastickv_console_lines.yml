---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_console_lines
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Say how to open the web console of this node, unless it is off.
