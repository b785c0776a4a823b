---
# Replaces a node that has lost its data, like playbooks/scale.yml -e elastickv_replace=n2.
#   ansible-playbook elastickv.cluster.rejoin -e elastickv_rejoin_host=n2
- name: Replace a node
  ansible.builtin.import_playbook: scale.yml
  vars:
    elastickv_replace: "{{ elastickv_rejoin_host }}"
