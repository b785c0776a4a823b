---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_decide
  author: The Elastickv authors
  short_description: Return the verdict, and the hosts whose nodes to start, add, replace, promote, demote and migrate from
    format 0
  description:
    - Return the verdict, and the hosts whose nodes to start, add, replace, promote, demote and migrate from format 0.
    - C(replace) has the hosts whose nodes have lost their data, or have those of another cluster; these are also in C(take_back).
      C(former) has the IDs of the clusters that are known to be former ones.
  options:
    _input:
      description: The input, C(evidence), is a list of dictionaries.
      type: list
      required: true
    scale:
      description: True or false.
      type: bool
      default: false
    replace:
      description: A string, or a list of strings.
      type: raw
      default: []
    former:
      description: A list of strings.
      type: list
      default: []
EXAMPLES: |
  result: >-
    {{ evidence | elastickv.cluster.elastickv_decide }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
