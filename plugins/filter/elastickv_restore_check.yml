---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_restore_check
  author: The Elastickv authors
  short_description: Return the C(record) of the interrupted run that this one continues, and the C(problems) that forbid
    the run
  description:
    - Return the C(record) of the interrupted run that this one continues, and the C(problems) that forbid the run.
    - C(chosen) are the nodes of the new cluster.
  positional: _input, request, status, excluded, chosen
  options:
    _input:
      description: C(facts) in the description.
      type: raw
      required: true
    request:
      description: C(request) in the description.
      type: dict
      required: true
    status:
      description: C(status) in the description.
      type: dict
      required: true
    excluded:
      description: C(excluded) in the description.
      type: list
      required: true
    chosen:
      description: C(chosen) in the description.
      type: list
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_restore_check(request, status, excluded) }}
RETURN:
  _value:
    description: See the description.
    type: raw
