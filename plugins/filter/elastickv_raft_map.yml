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
      description: C(nodes) in the description.
      type: list
      required: true
    api:
      description: C(api) in the description.
      type: str
    door:
      description: C(door) in the description.
      type: str
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_raft_map }}
RETURN:
  _value:
    description: See the description.
    type: str
