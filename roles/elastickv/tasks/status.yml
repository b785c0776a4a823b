---
- name: Get the status of the cluster
  ansible.builtin.import_tasks: ask.yml
