---
- name: Find a host whose node runs
  ansible.builtin.import_tasks: ask.yml
