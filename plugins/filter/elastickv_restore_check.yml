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
      description: The input, C(facts), is a dictionary.
      type: dict
      required: true
    request:
      description: A dictionary.
      type: dict
      required: true
    status:
      description: A dictionary.
      type: dict
      required: true
    excluded:
      description: A list of strings.
      type: list
      required: true
    chosen:
      description: A list of dictionaries.
      type: list
      default: []
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_restore_check(request, status, excluded) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
