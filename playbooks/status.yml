---
- name: Check the inventory
  ansible.builtin.import_playbook: parts/group.yml

- name: Show the status of the cluster
  hosts: elastickv
  gather_facts: false
  roles:
    - role: elastickv.cluster.elastickv_report
