---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_peer_problems
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the connections between the hosts that fail. C(facts) are the results of elastickv_host, by host.
