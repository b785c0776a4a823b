---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_suffix
  author: The Elastickv authors
  short_description: Return what a value of elastickv_cluster_name adds to the default names, such as -shop
  description:
    - Return what a value of elastickv_cluster_name adds to the default names, such as -shop; empty without a name.
  options:
    _input:
      description: The input, C(written), is a value of any type.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ written | elastickv.cluster.elastickv_suffix }}
RETURN:
  _value:
    description: A string.
    type: str
