---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_cluster_name
  author: The Elastickv authors
  short_description: Return the value of elastickv_cluster_name in lower case and without spaces around it
  description:
    - Return the value of elastickv_cluster_name in lower case and without spaces around it. An invalid name is an error,
      so that it never becomes a part of a path.
  options:
    _input:
      description: The input, C(written), is a value of any type.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ written | elastickv.cluster.elastickv_cluster_name }}
RETURN:
  _value:
    description: A string.
    type: str
