---
- name: Continue with the newest data
  ansible.builtin.import_tasks: main.yml
  vars:
    _elastickv_restore_playbook: recover
