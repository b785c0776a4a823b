---
# Changes the password of the backups.
#   molecule_passwords  the variables for the new and the previous one
- name: Change the password
  ansible.builtin.command:
    argv: "{{ molecule_run + ['-e', molecule_passwords | to_json, molecule_backup] }}"
    expand_argument_vars: false
  changed_when: true
  delegate_to: localhost
  become: false
  run_once: true

- name: Check that systemd passes it on unchanged
  ansible.builtin.command:
    argv: "{{ _elastickv_with_restic + ['printenv', 'RESTIC_PASSWORD'] }}"
  register: molecule_passed
  changed_when: false
  failed_when: molecule_passed.stdout != molecule_passwords.elastickv_backup_password

- name: Check that it is the only one that opens the repository
  ansible.builtin.command:
    argv: "{{ _elastickv_with_restic + ['/usr/bin/env', 'restic', 'key', 'list', '--json', '--no-lock'] }}"
  register: molecule_keys_of_restic
  changed_when: false
  failed_when: molecule_keys_of_restic.stdout | from_json | length != 1
