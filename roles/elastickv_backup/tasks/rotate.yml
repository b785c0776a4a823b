---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather

- name: Apply the password and the access keys of the backups
  when: not _elastickv_facts | elastickv.cluster._elastickv_is_rehearsal
  block:
    - name: Update the backup timers and the archiver
      ansible.builtin.include_tasks: update.yml
      vars:
        __elastickv_backup_changes_secrets: true
        _elastickv_gathered: true

    - name: Report that the backups use the new password and access keys
      ansible.builtin.debug:
        msg: >-
          The backups{{ ' and the archive' if elastickv_backup_archive_path else '' }} use the password and the access keys of the inventory on
          {{ ansible_play_hosts | join(', ') }}
      run_once: true
      when: not ansible_check_mode
