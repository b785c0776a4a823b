---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_replaced_clusters
  author: The Elastickv authors
  short_description: Return the clusters whose data a restore has replaced on these hosts
  description:
    - Return the clusters whose data a restore has replaced on these hosts.
  options:
    _input:
      description: The input, C(facts), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_replaced_clusters }}
RETURN:
  _value:
    description: A list of strings.
    type: list
