---
- name: Check the secrets
  ansible.builtin.import_role:
    name: elastickv.cluster.elastickv
    tasks_from: secrets

- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

# Nodes that do not require TLS would send their data to the backups and the archiver without it.
- name: Check that the cluster loses no protection
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: protections
    rolespec_validate: false
  vars:
    _elastickv_guarded: tls

- name: Refuse the cluster of a rehearsal
  ansible.builtin.fail:
    msg: Nothing was changed. This cluster comes from a rehearsal, and must not write to the backup repository or the archive of the production cluster
  run_once: true
  when: _elastickv_facts | elastickv.cluster._elastickv_is_rehearsal

- name: Set up backups and the archive
  ansible.builtin.include_tasks: update.yml
  vars:
    __elastickv_backup_changes_secrets: true
    __elastickv_backup_may_remove: true
    _elastickv_gathered: true

- name: Announce the first backup
  ansible.builtin.debug:
    msg: The timers are set up. If the cluster has no verified backup yet, a backup is now made and test-restored, which can take many minutes.
  run_once: true
  when: not ansible_check_mode

- name: Make and verify the first backup
  elastickv.cluster.elastickv_command:
    argv: "{{ _elastickv_backup_command + ['first'] + _elastickv_backup_options }}"
  register: __elastickv_backup_first
  changed_when: "'made the backup' in __elastickv_backup_first.stdout"
  run_once: true
  when: not ansible_check_mode

- name: Show the result of the first backup
  ansible.builtin.debug:
    msg: "Backups: {{ __elastickv_backup_first.stdout | replace('elastickv-backup: ', '') }}"
  run_once: true
  when: not ansible_check_mode

- name: Wait until the archive can be restored
  elastickv.cluster.elastickv_info:
    program: [docker, exec, "{{ elastickv_container_name }}", /app]
    nodes: "{{ _elastickv_addresses }}"
    archive: true
    wait: "{{ 900 if elastickv_backup_archive_seconds is none else elastickv_backup_archive_seconds }}"
    patient: "{{ elastickv_backup_archive_seconds is none }}"
  run_once: true
  when:
    - elastickv_backup_archive_path | length > 0
    - not ansible_check_mode
