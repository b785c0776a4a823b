---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_tls_plan
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Return the modes of all nodes after each step from the present ones to the wanted one. In each step, the nodes can be
      restarted one after the other. C(facts) has the results of elastickv_host by host.
