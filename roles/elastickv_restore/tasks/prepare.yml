---
- name: Create the new data
  vars:
    # The repository may be that of another cluster, so the timers of this one must keep their own settings.
    _elastickv_restic_file: "{{ _elastickv_restore_settings }}.env"
    _elastickv_archive_access: "{{ _elastickv_restore_settings }}"
  block:
    - name: Install restic
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: restic
      when: _elastickv_restore_reads_repository

    - name: Write the settings of the archive
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: archive_access
      when: _elastickv_restore_in_bucket and inventory_hostname == ansible_play_hosts_all | first

    - name: List the backups in the repository
      ansible.builtin.command:
        argv: "{{ _elastickv_with_restic + [_elastickv_backup_program, 'list'] }}"
      register: __elastickv_restore_listed
      changed_when: false
      failed_when: __elastickv_restore_listed.rc != 0 and _elastickv_restore_playbook == 'restore'
      when: _elastickv_restore_reads_repository

    - name: Choose the newest data
      ansible.builtin.include_tasks: choose.yml
      when: _elastickv_restore_playbook == 'recover'

    - name: Use the given data
      ansible.builtin.set_fact:
        _elastickv_restore_chosen:
          kind: "{{ 'archive' if _elastickv_restore_archive else 'backup' if elastickv_restore_snapshot else 'file' }}"
          host: "{{ inventory_hostname }}"
          text: "{{ 'the archive' if _elastickv_restore_archive else 'the backup ' ~ (elastickv_restore_snapshot or elastickv_restore_file) }}"
          snapshot: "{{ elastickv_restore_snapshot }}"
          # An archive that is named may be that of another cluster.
          cluster_id: >-
            {{ _elastickv_facts | elastickv.cluster._elastickv_own_cluster(elastickv_restore_cluster_id)
            if elastickv_restore_to and not elastickv_restore_archive else '' }}
      when: _elastickv_restore_playbook == 'restore'
      run_once: true

    - name: Create the data directory of the new cluster
      ansible.builtin.include_tasks: draft.yml
      when: inventory_hostname == _elastickv_restore_chosen.host
  always:
    - name: Remove the copy of the backup, and the settings of restic and the archive
      elastickv.cluster.elastickv_files:
        files:
          - {path: "{{ _elastickv_restore_path }}", state: absent}
          - {path: "{{ _elastickv_restic_file }}", state: absent}
          - {path: "{{ _elastickv_archive_access }}", state: absent}

- name: Describe the new cluster
  ansible.builtin.set_fact:
    _elastickv_restore_record: >-
      {{ hostvars[_elastickv_restore_chosen.host]._elastickv_restore_made | elastickv.cluster._elastickv_restore_record(_elastickv_facts,
      _elastickv_restore_request, _elastickv_restore_chosen, _elastickv_restore_began) }}
  run_once: true
