---
molecule_scenario: day2
# First three parts of the addresses: .1 is the controller, .2 the registry, and the nodes start at .11.
molecule_net: 10.213.67
molecule_base: five_nodes
# The changes stop or replace each of the other nodes at least once. In the upgrade, one node gets a release that does not start.
molecule_witness: "{{ ['n3', 'n2'] | difference(molecule_down | default([])) | first }}"
# Writes and indexes documents with the release before, and searches them during and after the upgrade.
molecule_catalogue: ["{{ ansible_playbook_python }}", -m, tests.kit.clients.catalogue]
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  search: [upgrade]
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - upgrade-of-two-nodes
  - way-back
  - release-that-does-not-start
  - upgrade
  - index-of-old-hashes
  - five-to-four
  - four-to-five
  - leader-destroyed
  - dead-founder-removed
  - four-to-seven
  - seven-to-three
  - three-to-five
  - setting-while-a-node-is-dead
  - new-password
  - old-password-removed
  - maintenance
