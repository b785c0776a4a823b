---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_evidence
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Combine the state of the hosts, which is in C(_elastickv_evidence), with the nodes' reports.
