---
molecule_scenario: default
# First three parts of the addresses: .1 is the controller, .2 the registry, and the nodes start at .11.
molecule_net: 10.213.61
molecule_base: five_nodes
# CI builds the image of the machines from nothing. Debian 13 is the base of the node image, so only packages must be added.
molecule_debian: trixie
molecule_kind: docker
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  second-run: [save-state, idempotence]
# Each of them writes a result. verify.yml fails if one is missing.
molecule_drills:
  - lose-two
