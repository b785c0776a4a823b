---
molecule_scenario: first-day
# First three parts of the addresses: .1 is the controller, and the nodes start at .11.
molecule_net: 10.213.77
# The operator's directory, and the virtual environments with the oldest and the newest ansible-core.
molecule_home: "{{ molecule_build }}/home"
molecule_ansibles: "{{ molecule_project }}/build/molecule/ansible"
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - no-deployment-with-mistakes
  - rules-survive-nftables
  - no-change-with-a-wrong-flag
  - limits-changed-and-removed
  - dead-machine-replaced
  - path-to-production
