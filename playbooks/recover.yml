---
# Continues a cluster that has lost the majority of its machines or disks for ever, with the newest data of a survivor, the archive or a
# backup. The first run changes no data, and shows what is left and how to continue:
#   ansible-playbook elastickv.cluster.recover
# Exclude machines that cannot be reached any more:
#   ansible-playbook elastickv.cluster.recover --limit 'elastickv:!n4:!n5'
# Rehearse on spare machines:
#   ansible-playbook -i spare.yml elastickv.cluster.recover -e elastickv_restore_rehearsal=true
- name: Recover the cluster
  ansible.builtin.import_playbook: parts/new_cluster.yml
  vars:
    _elastickv_restore_playbook: recover
