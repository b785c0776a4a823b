---
- name: Check before anything is removed
  ansible.builtin.import_tasks: preflight.yml

- name: Remove the nodes
  ansible.builtin.import_tasks: run.yml
