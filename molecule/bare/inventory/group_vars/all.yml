---
molecule_scenario: bare
# First three parts of the addresses: .1 is the controller, and the nodes start at .11.
molecule_net: 10.213.62
molecule_kind: bare
# Each of them writes a result. verify.yml fails if one is missing.
molecule_drills:
  - no-docker-before-the-deployment
