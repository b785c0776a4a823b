---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_own_cluster
  author: The Elastickv authors
  short_description: Return which of the given clusters has taken the place of the others
  description:
    - Return which of the given clusters has taken the place of the others.
  positional: _input, given
  options:
    _input:
      description: The input, C(facts), is a dictionary.
      type: dict
      required: true
    given:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_own_cluster(given) }}
RETURN:
  _value:
    description: A string.
    type: str
