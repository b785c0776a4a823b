---
molecule_scenario: large
# First three parts of the addresses: .1 is the controller, and the nodes start at .11.
molecule_net: 10.213.79
molecule_debian: trixie
molecule_witness: n1
molecule_run: >-
  {{ [ansible_playbook_python | dirname ~ '/ansible-playbook',
  '-i', molecule_project ~ '/molecule/shared/inventory', '-i', molecule_project ~ '/molecule/large/inventory'] }}
molecule_playbooks: "{{ molecule_project }}/playbooks"
# A little more than four times the memory of a node.
molecule_megabytes: 1650
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  reboots: [fill]
  lost-disk: [fill]
  backup: [fill]
  defrag: [fill]
  recover: [fill]
  writes: [fill]
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - reboots
  - lost-disk
  - backup
  - defrag
  - recovery
  - all-writes
