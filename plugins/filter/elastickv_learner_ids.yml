---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_learner_ids
  author: The Elastickv authors
  short_description: Return the IDs of the members that do not vote now, from a result of elastickv_info
  description:
    - Return the IDs of the members that do not vote now, from a result of elastickv_info.
  options:
    _input:
      description: The input, C(status), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ status | elastickv.cluster.elastickv_learner_ids }}
RETURN:
  _value:
    description: A list of strings.
    type: list
