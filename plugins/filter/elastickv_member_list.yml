---
DOCUMENTATION:
  name: elastickv_member_list
  author: The Elastickv authors
  short_description: Build the value of --raftBootstrapMembers
  description:
    - Lists the voters of a new cluster. Learners are left out, because they are added when the cluster exists.
  options:
    _input:
      description: The nodes, as the filter C(elastickv_topology) returns them.
      type: list
      required: true
EXAMPLES: |
  # n1=10.0.0.11:50051,n2=10.0.0.12:50051
  bootstrap_members: >-
    {{ groups['elastickv'] | elastickv.cluster.elastickv_topology(hostvars) | elastickv.cluster.elastickv_member_list }}
RETURN:
  _value:
    description:
      - C(ID=HOST:PORT) for each voter, separated by commas.
    type: str
