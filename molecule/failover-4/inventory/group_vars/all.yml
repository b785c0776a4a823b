---
molecule_scenario: failover-4
# First three parts of the addresses: .1 is the controller, .2 the registry, and the nodes start at .11.
molecule_net: 10.213.64
molecule_base: four_nodes
molecule_witness: n1
# The nodes that the interrupted deployment starts. They are a quorum, so the cluster is created.
molecule_started: [n1, n2, n3]
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  converge: [close-ports]
  check-ports: [verify]
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - interrupted-deployment
  - lose-one
  - lose-two
  - tls-turned-on
  - new-authority-trusted
  - certificates-replaced
  - old-authority-removed
