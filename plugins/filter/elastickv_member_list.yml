---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_member_list
  author: The Elastickv authors
  short_description: Return the value of --raftBootstrapMembers
  description:
    - Return the value of --raftBootstrapMembers. Learners are added when the cluster exists.
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_member_list }}
RETURN:
  _value:
    description: A string.
    type: str
