---
- name: Check that there is an archive, a time and a selection
  vars:
    __elastickv_undo_missing: >-
      {{ 'The inventory has no elastickv_backup_archive_path; set elastickv_undo_archive' if not _elastickv_undo_archive
      else 'Set elastickv_undo_to to a time before the mistake' if not elastickv_undo_to and not elastickv_undo_archive
      else 'Select data with elastickv_undo_database, elastickv_undo_match or elastickv_undo_table' if not _elastickv_undo_selection
      else '' }}
  ansible.builtin.fail:
    msg: Nothing was changed. {{ __elastickv_undo_missing }} (docs/undo.md)
  when: __elastickv_undo_missing | length > 0
  run_once: true

- name: Find a host whose node runs
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: find

- name: Check that the cluster has a leader
  ansible.builtin.fail:
    msg: Nothing was changed. The cluster has no leader; {{ _elastickv_ansible }} elastickv.cluster.status shows its nodes
  when: not _elastickv_status.leader_address
  run_once: true

- name: Undo the mistake on one host
  ansible.builtin.include_tasks: run.yml
  when: inventory_hostname == _elastickv_asked.host
