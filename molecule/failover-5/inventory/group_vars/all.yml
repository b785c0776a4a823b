---
molecule_scenario: failover-5
# First three parts of the addresses: .1 is the controller, .2 the registry, and the nodes start at .11.
molecule_net: 10.213.65
molecule_base: five_nodes
# The nodes that the interrupted deployment starts. They are not a quorum, so the cluster is not created yet.
molecule_started: [n1]
# The drills wait for the shortened copies of these alerts (prepare.yml), and only one drill waits for the real rule. With
# ELASTICKV_REAL_MINUTES=1, all drills do.
molecule_shortened_alerts: [ElastickvNodeDown, ElastickvNodeNotReady, ElastickvNodeRestarted, ElastickvNoLeader, ElastickvQuorumAtRisk]
molecule_drills_with_real_alerts: "{{ molecule_drills if lookup('ansible.builtin.env', 'ELASTICKV_REAL_MINUTES') else ['lose-three'] }}"
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - interrupted-deployment
  - lose-one
  - lose-two
  - lose-three
  - power-cut
  - partition
  - frozen-node
  - killed-container
  - lost-disk-first
  - lost-disk-follower
