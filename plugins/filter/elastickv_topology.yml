---
DOCUMENTATION:
  name: elastickv_topology
  author: The Elastickv authors
  short_description: List the nodes of an inventory with their addresses
  description:
    - Derives the ID, the addresses and the paths of each node from the variables of its host, without connecting to the host.
  positional: _input, hostvars
  options:
    _input:
      description: The names of the hosts, usually those of the group C(elastickv).
      type: list
      required: true
    hostvars:
      description: Ansible's variable C(hostvars).
      type: dict
      required: true
EXAMPLES: |
  # 10.0.0.11:6379,10.0.0.12:6379
  redis_addresses: >-
    {{ groups['elastickv'] | elastickv.cluster.elastickv_topology(hostvars) | map(attribute='redis') | join(',') }}
RETURN:
  _value:
    description:
      - One dictionary for each host, in the order of the input.
      - C(host) is the name in the inventory, C(id) the node ID, and C(address) the IP address or DNS name.
      - C(raft), C(redis) and C(dynamo) are the addresses of the three listeners, with their ports.
      - C(machine), C(container), C(data_path) and C(config_path) say where the node runs and keeps its files.
      - C(zone), C(leader_zones) and C(tls_name) are the values of C(--zone), C(--leaderZones) and C(--tlsNodeName).
      - C(learner) is true if the inventory gives the node no vote.
    type: list
