---
# Collects the logs, the settings and the status of every host for a support request, without secrets.
- name: Check the inventory
  ansible.builtin.import_playbook: parts/group.yml

- name: Collect logs and settings
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  roles:
    - role: elastickv.cluster.elastickv_bundle
