---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_raft_map
  author: The Elastickv authors
  short_description: Return the value of --raftRedisMap or --raftDynamoMap
  description:
    - Return the value of --raftRedisMap or --raftDynamoMap. C(door) is the old name of C(api).
  positional: _input, api, door
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    api:
      description: A string.
      type: str
      default: ''
    door:
      description: A string.
      type: str
      default: ''
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_raft_map }}
RETURN:
  _value:
    description: A string.
    type: str
