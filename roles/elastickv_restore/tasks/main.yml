---
- name: Check what would be replaced
  ansible.builtin.import_tasks: check.yml

- name: Replace the data
  ansible.builtin.import_tasks: replace.yml

- name: Report the result
  ansible.builtin.import_tasks: finish.yml
