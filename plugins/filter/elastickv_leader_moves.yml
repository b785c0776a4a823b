---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_leader_moves
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the transfers of leadership that spread the leaders over the machines, each with the C(host), the C(container)
      and the C(id) of the new leader, and the C(addresses) of its cluster.
