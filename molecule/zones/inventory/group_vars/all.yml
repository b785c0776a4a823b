---
molecule_scenario: zones
# First three parts of the addresses: .1 is the controller, .2 the registry, and the nodes start at .11.
molecule_net: 10.213.70
molecule_base: five_nodes
molecule_witness: n5
molecule_writes: ["{{ ansible_playbook_python }}", -m, tests.kit.clients.last_writes]
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  lost-site: [moves]
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - zone-stopped
  - maintenance
  - move-to-standby
  - move-back
  - no-recovery-without-voters
  - main-site-lost
  - main-site-taken-back
