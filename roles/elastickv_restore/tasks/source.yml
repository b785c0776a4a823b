---
- name: Create the data directory and one for the backup, and remove what an interrupted run has restored
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ elastickv_data_path }}", state: directory, owner: "{{ elastickv_user_id }}", mode: "0700"}
      - {path: "{{ _elastickv_restore_path }}", state: directory, owner: "{{ elastickv_user_id }}", mode: "0700"}
      - {path: "{{ elastickv_data_path }}/aside-restored", state: absent}

- name: Restore the backup
  vars:
    # The repository may be that of another cluster, so the timers of this one must keep their own settings.
    _elastickv_restic_file: /run/elastickv-restore.env
  block:
    - name: Install restic
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: restic
      when: elastickv_restore_snapshot | length > 0

    - name: Copy the backup to the host
      vars:
        __elastickv_restore_file: "{{ elastickv_restore_file | elastickv.cluster.elastickv_local_path }}"
      ansible.builtin.copy:
        src: "{{ __elastickv_restore_file if __elastickv_restore_file is exists else elastickv_restore_file }}"
        dest: "{{ _elastickv_restore_path }}/elastickv.backup"
        mode: "0400"
        owner: "{{ elastickv_user_id }}"
        group: "{{ elastickv_user_id }}"
      when: elastickv_restore_file | length > 0

    - name: List the backups in the repository
      ansible.builtin.command:
        argv: "{{ _elastickv_restic + ['snapshots', '--no-lock', '--json'] }}"
      register: __elastickv_restore_snapshots
      changed_when: false
      when: elastickv_restore_snapshot not in ['', 'latest']

    - name: Get the backup from the repository
      vars:
        # A backup gets a new ID when it is verified.
        __elastickv_restore_renamed: >-
          {{ __elastickv_restore_snapshots.stdout | default('[]') | from_json | default([], true) | selectattr('original', 'defined')
          | selectattr('original', 'match', elastickv_restore_snapshot | regex_escape) | map(attribute='id') }}
      ansible.builtin.command:
        argv: >-
          {{ _elastickv_restic + ['restore', __elastickv_restore_renamed | first | default(elastickv_restore_snapshot), '--no-lock',
          '--host', 'elastickv', '--tag', 'elastickv',
          '--target', _elastickv_restore_path] }}
      changed_when: true
      when: elastickv_restore_snapshot | length > 0

    - name: Let the user of the node read the backup
      ansible.builtin.file:
        path: "{{ _elastickv_restore_path }}"
        owner: "{{ elastickv_user_id }}"
        group: "{{ elastickv_user_id }}"
        recurse: true
      when: elastickv_restore_snapshot | length > 0

    - name: Restore the data
      vars:
        __elastickv_restore_source: "{{ _elastickv_restore_archive or _elastickv_restore_path ~ '/elastickv.backup' }}"
      ansible.builtin.command:
        argv: >-
          {{ _elastickv_restore_run + ['--volume', __elastickv_restore_source ~ ':/backup:ro', elastickv_image, 'restore', '/backup',
          '--raftDataDir', '/var/lib/elastickv/aside-restored', '--raftId', elastickv_id, '--address', _elastickv_node.raft]
          + (['--until', _elastickv_restore_to] if elastickv_restore_to else [])
          + (['--cluster', elastickv_restore_cluster_id] if elastickv_restore_cluster_id and elastickv_restore_to and not elastickv_restore_archive else []) }}
      register: __elastickv_restore_restored
      changed_when: true

    - name: Show what was restored
      ansible.builtin.debug:
        msg: "{{ __elastickv_restore_restored.stdout_lines }}"
  always:
    - name: Remove the copy of the backup, and the settings of restic
      elastickv.cluster.elastickv_files:
        files: [{path: "{{ _elastickv_restore_path }}", state: absent}, {path: "{{ _elastickv_restic_file }}", state: absent}]
