---
- name: Announce that the data is being restored
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }} reads the data of {{ _elastickv_restore_chosen.text }}, and writes them beside its present data"

# It may go on for hours, and would write into the directory of this run.
- name: End the program of an interrupted run
  community.docker.docker_container:
    name: "{{ _elastickv_restore_container }}"
    state: absent
    force_kill: true

- name: Create the directories, and remove what an interrupted run has left
  vars:
    __elastickv_restore_directory: {state: directory, owner: "{{ elastickv_user_id }}", mode: "0700"}
    __elastickv_restore_uploads: "{{ _elastickv_restore_chosen.kind == 'file' and _elastickv_scratch != '/var/tmp' }}"
    __elastickv_restore_paths: ["{{ elastickv_data_path }}/{{ _elastickv_restore_draft }}", "{{ _elastickv_restore_path }}"]
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ elastickv_data_path }}", state: directory, owner: "{{ elastickv_user_id }}", mode: "{{ elastickv_data_directory_mode | default('0700') }}"}
      - {path: "{{ __elastickv_restore_paths[0] }}", state: absent}
      - {path: "{{ __elastickv_restore_paths[1] }}", state: absent}
      - "{{ __elastickv_restore_directory | combine({'path': __elastickv_restore_paths[0]}) }}"
      - "{{ __elastickv_restore_directory | combine({'path': __elastickv_restore_paths[1], 'mode': '0711' if __elastickv_restore_uploads else '0700'}) }}"

- name: Continue with a copy of the node's data
  when: _elastickv_restore_chosen.kind == 'node'
  block:
    - name: Check that the node keeps its ID
      ansible.builtin.fail:
        msg: "No data was changed. The data on this host belong to node {{ _elastickv_host.data.node_id }}; set elastickv_id to this for the host"
      when: _elastickv_host.data.node_id != elastickv_id | string

    - name: Copy the data, so that the original stays unchanged
      elastickv.cluster.elastickv_command:
        argv: [cp, --archive, --dereference, --reflink=auto, --target-directory, "{{ _elastickv_restore_draft }}", identity.json, log, state]
        chdir: "{{ elastickv_data_path }}"
        copies: [log, state]
        target: "{{ _elastickv_restore_draft }}"
      changed_when: true

- name: Copy the backup to the host
  when: _elastickv_restore_chosen.kind == 'file'
  vars:
    __elastickv_restore_file: "{{ elastickv_restore_file | elastickv.cluster._elastickv_local_path }}"
  block:
    - name: Copy the backup through Ansible's temporary directory
      ansible.builtin.copy: &backup
        src: "{{ __elastickv_restore_file if __elastickv_restore_file is exists else elastickv_restore_file }}"
        dest: "{{ _elastickv_restore_path }}/elastickv.backup"
        mode: "0400"
        owner: "{{ elastickv_user_id }}"
        group: "{{ elastickv_user_id }}"
      when: _elastickv_scratch == '/var/tmp'

    # Ansible uploads a file as the user who logs in, by default into the home directory, which may not be encrypted.
    - name: Let Ansible upload into the scratch space
      elastickv.cluster.elastickv_files:
        files:
          - {path: "{{ _elastickv_restore_path }}/upload", state: directory, mode: "1733"}
      when: _elastickv_scratch != '/var/tmp'

    - name: Copy the backup through the scratch space
      vars:
        ansible_remote_tmp: "{{ _elastickv_restore_path }}/upload"
      ansible.builtin.copy: *backup
      when: _elastickv_scratch != '/var/tmp'

- name: Get the backup from the repository
  when: _elastickv_restore_chosen.kind == 'backup'
  vars:
    __elastickv_restore_id: "{{ __elastickv_restore_listed.stdout | from_json | elastickv.cluster._elastickv_snapshot(_elastickv_restore_chosen.snapshot) }}"
  block:
    - name: Check that there is a backup
      ansible.builtin.fail:
        msg: No data was changed, because the repository has no backup of the cluster. Check elastickv_backup_repository
      when: not __elastickv_restore_id

    - name: Get the backup from the repository
      elastickv.cluster.elastickv_command:
        argv: >-
          {{ _elastickv_with_restic + ['--setenv=ELASTICKV_BACKUP_STALL_SECONDS=' ~ elastickv_backup_stall_seconds | default(420) | int,
          _elastickv_backup_program, 'fetch', '--backup=' ~ __elastickv_restore_id, '--scratch=' ~ _elastickv_restore_path] }}
      changed_when: true

    - name: Let the user of the node read the backup
      ansible.builtin.file:
        path: "{{ _elastickv_restore_path }}"
        owner: "{{ elastickv_user_id }}"
        group: "{{ elastickv_user_id }}"
        recurse: true

- name: Create the data of the new cluster
  vars:
    __elastickv_restore_backup:
      ["--network=none", "--volume={{ _elastickv_restore_path }}/elastickv.backup:/backup:ro", "{{ elastickv_image }}", restore, /backup]
    __elastickv_restore_words:
      node: ["--network=none", "{{ elastickv_image }}", recover, "{{ _elastickv_restore_chosen.cluster_id }}"]
      file: "{{ __elastickv_restore_backup + ['--raftId=' ~ elastickv_id] }}"
      backup: "{{ __elastickv_restore_backup + ['--raftId=' ~ elastickv_id] }}"
      archive: >-
        {{ _elastickv_restore_from_archive + ['--raftId=' ~ elastickv_id] + (['--until', _elastickv_restore_to] if elastickv_restore_to else [])
        + (['--until', _elastickv_restore_chosen.unix_ms | string] if _elastickv_restore_chosen.damage | default('') else [])
        + (['--cluster', _elastickv_restore_chosen.cluster_id] if _elastickv_restore_chosen.cluster_id else []) }}
  elastickv.cluster.elastickv_command:
    argv: >-
      {{ _elastickv_restore_run + ['--name=' ~ _elastickv_restore_container] + __elastickv_restore_words[_elastickv_restore_chosen.kind]
      + ['--raftDataDir=/var/lib/elastickv/' ~ _elastickv_restore_draft, '--address=' ~ _elastickv_node.raft, '--json'] }}
  register: __elastickv_restore_created
  changed_when: true

- name: Store the result
  ansible.builtin.set_fact:
    _elastickv_restore_made: "{{ __elastickv_restore_created.stdout | from_json }}"
