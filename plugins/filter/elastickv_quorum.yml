---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_quorum
  author: The Elastickv authors
  short_description: Return the size of a majority
  description:
    - Return the size of a majority.
  options:
    _input:
      description: The input, C(count), is a whole number.
      type: int
      required: true
EXAMPLES: |
  result: >-
    {{ count | elastickv.cluster.elastickv_quorum }}
RETURN:
  _value:
    description: A whole number.
    type: int
