---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_secret_findings
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the C(problems) and the C(warnings) of all secrets of the present host.
