---
# Replaces the data of the cluster by a backup, and keeps the present data beside it. docs/disasters.md describes the sources:
#   ansible-playbook elastickv.cluster.restore -e elastickv_restore_cluster_id=<ID> -e elastickv_restore_snapshot=latest
- name: Restore the cluster
  ansible.builtin.import_playbook: parts/new_cluster.yml
  vars:
    _elastickv_restore_playbook: restore
