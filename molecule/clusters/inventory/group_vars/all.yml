---
molecule_scenario: clusters
# First three parts of the addresses: .1 is the controller, and the nodes start at .11.
molecule_net: 10.213.72
molecule_witness: n1
molecule_playbooks: "{{ molecule_project }}/playbooks"
# Runs a playbook for the first cluster, which has no name, and for the cluster jobs.
molecule_run: >-
  {{ [ansible_playbook_python | dirname ~ '/ansible-playbook', '-i', molecule_project ~ '/molecule/shared/inventory',
  '-i', molecule_project ~ '/molecule/clusters/inventory'] }}
molecule_run_jobs: >-
  {{ [ansible_playbook_python | dirname ~ '/ansible-playbook', '-i', molecule_project ~ '/inventories/second_cluster',
  '-i', molecule_project ~ '/molecule/shared/inventory', '-i', molecule_project ~ '/molecule/clusters/inventory',
  '-i', molecule_project ~ '/molecule/clusters/jobs'] }}
molecule_jobs_cli: [redis-cli, --tls, --cacert, "{{ molecule_build }}/authority-jobs/ca.crt", -p, "6479"]
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  refusals: [second-cluster]
  upgrade-and-restore: [second-cluster]
  maintenance: [upgrade-and-restore]
  removal: [second-cluster]
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - second-cluster-created
  - no-ports-paths-or-memory-of-another-cluster
  - no-second-cluster-without-a-name
  - no-cleanup-of-another-cluster
  - second-cluster-upgraded
  - second-cluster-restored
  - no-maintenance-without-the-quorum-of-another-cluster
  - machines-maintained
  - docker-restarted-for-the-second-cluster
  - second-cluster-removed

ansible_user: admin
ansible_become: true
