---
DOCUMENTATION:
  name: elastickv_raft_map
  author: The Elastickv authors
  short_description: Build the value of --raftRedisMap or --raftDynamoMap
  description:
    - Maps the Raft address of each node to the address of its Redis or DynamoDB listener.
  positional: _input, api
  options:
    _input:
      description: The nodes, as the filter C(elastickv_topology) returns them.
      type: list
      required: true
    api:
      description: Either C(redis) or C(dynamo).
      type: str
      required: true
EXAMPLES: |
  # 10.0.0.11:50051=10.0.0.11:6379,10.0.0.12:50051=10.0.0.12:6379
  redis_map: >-
    {{ groups['elastickv'] | elastickv.cluster.elastickv_topology(hostvars) | elastickv.cluster.elastickv_raft_map('redis') }}
RETURN:
  _value:
    description:
      - C(RAFT_ADDRESS=API_ADDRESS) for each node, separated by commas.
    type: str
