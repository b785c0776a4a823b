---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_candidates
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - 'Return the nodes to ask: first the host that has answered last, and at the end the IDs in C(avoid). Nodes that do not
      run according to C(facts), the results of elastickv_host by host, are left out.'
