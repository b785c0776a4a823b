---
- name: Write the program
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ elastickv_config_path }}", state: directory}
      - {path: "{{ _elastickv_backup_program }}", content: "{{ lookup('ansible.builtin.file', 'elastickv_backup.py', rstrip=false) }}", mode: "0755"}

- name: Write the settings of restic, with the password that opens the repository
  elastickv.cluster.elastickv_restic:
    step: write
    settings: "{{ _elastickv_backup_settings }}"
    path: "{{ _elastickv_restic_file }}"
    # A file of its own replaces nothing, and a recovery must not depend on the repository.
    optional: "{{ ansible_check_mode or _elastickv_restic_file != elastickv_config_path ~ '/backup.env' }}"
  register: __elastickv_backup_stored

- name: Say that the password of the repository was misread
  vars:
    __elastickv_backup_notice: "{{ __elastickv_backup_stored.notice or __elastickv_backup_prepared.notice | default('') }}"
  ansible.builtin.debug:
    msg: "WARNING: {{ __elastickv_backup_notice }}"
  run_once: true
  when: __elastickv_backup_notice | length > 0
