---
- name: Install restic
  ansible.builtin.import_tasks: install.yml

- name: Write the program and the settings of restic
  ansible.builtin.import_tasks: settings.yml
