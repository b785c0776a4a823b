---
- name: Check the inventory
  ansible.builtin.import_playbook: parts/group.yml

- name: Show the status of the cluster
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  roles:
    - role: elastickv.cluster.elastickv_report
