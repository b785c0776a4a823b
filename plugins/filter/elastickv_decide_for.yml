---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_decide_for
  author: The Elastickv authors
  short_description: Internal to the roles
  description:
    - This filter is internal to the roles of the collection. Existing calls keep working, but do not add new calls.
    - Decide with the results of elastickv_host (C(facts), by host) and of elastickv_info, and add C(lines) to show.
