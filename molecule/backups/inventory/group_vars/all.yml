---
molecule_scenario: backups
# First three parts of the addresses: .1 is the controller, and the nodes start at .11.
molecule_net: 10.213.68
molecule_base: five_nodes
molecule_witness: n1
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  archive: [backups]
  restores: [backups]
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - backup-under-load
  - no-use-of-a-damaged-backup
  - next-machine-makes-the-backup
  - archive-continues-with-tls
  - stopped-archive-raises-its-alert
  - latest-backup-restored
  - flushall-undone
