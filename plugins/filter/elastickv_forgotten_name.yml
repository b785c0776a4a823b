---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_forgotten_name
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Refuse the inventory of a second cluster that has other ports, but not another name. It would replace the containers
      of the first cluster. C(facts) has the results of elastickv_host.
