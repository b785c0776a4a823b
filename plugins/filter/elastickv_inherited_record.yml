---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_inherited_record
  author: The Elastickv authors
  short_description: Return the record for a machine that joins the cluster later
  description:
    - Return the record for a machine that joins the cluster later; empty when the cluster has none.
  positional: _input, cluster_id
  options:
    _input:
      description: The input, C(facts), is a dictionary.
      type: dict
      required: true
    cluster_id:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_inherited_record(cluster_id) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
