---
- name: Examine the encryption
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_encryption
    tasks_from: run
  vars:
    _elastickv_encryption_step: check
  when: _elastickv_encrypted

- name: Check that the temporary copy will be encrypted
  ansible.builtin.fail:
    msg: "Nothing was changed. {{ _elastickv_scratch }} must still be encrypted: {{ _elastickv_ansible }} elastickv.cluster.site"
  when: _elastickv_encrypted and _elastickv_scratch | basename in _elastickv_encryption_result.pending | map('basename')

- name: Choose a unique name for the container of this undo
  ansible.builtin.set_fact:
    _elastickv_undo_name: "{{ elastickv_container_name }}-undo-{{ now(true, '%Y%m%dT%H%M%S') }}-{{ 10000 | random }}"

- name: Run the command with a temporary directory
  check_mode: false
  block:
    - name: Find the directories that earlier runs have left
      ansible.builtin.find:
        paths: "{{ elastickv_undo_scratch_path }}"
        patterns: ["{{ elastickv_container_name }}-undo", "{{ elastickv_container_name }}-undo-*"]
        file_type: directory
        age: 10m
      register: __elastickv_undo_left

    - name: Find the runs that still work
      ansible.builtin.command:
        argv: [docker, ps]
      register: __elastickv_undo_running
      changed_when: false
      when: __elastickv_undo_left.files | length > 0

    - name: Remove what an interrupted run has left
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: "{{ __elastickv_undo_left.files | map(attribute='path') | list }}"
      changed_when: false
      when: item | basename not in __elastickv_undo_running.stdout.split()

    - name: Create the temporary directory
      ansible.builtin.file:
        path: "{{ _elastickv_undo_path }}"
        state: directory
        owner: "{{ elastickv_user_id }}"
        mode: "0700"
      changed_when: false

    - name: Copy the password or the access key
      ansible.builtin.copy: &secret
        src: "{{ elastickv_undo_secret_file | elastickv.cluster._elastickv_local_path }}"
        dest: "{{ _elastickv_undo_secret }}"
        owner: "{{ elastickv_user_id }}"
        mode: "0400"
      diff: false
      changed_when: false
      when: elastickv_undo_secret_file | length > 0 and not _elastickv_encrypted

    - name: Copy the password or the access key without a temporary file on a disk
      vars: {ansible_remote_tmp: /dev/shm}
      ansible.builtin.copy: *secret
      diff: false
      changed_when: false
      when: elastickv_undo_secret_file | length > 0 and _elastickv_encrypted

    - name: Write the password and the access keys of the archive
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: archive_access
        apply: {check_mode: false}
      vars:
        _elastickv_archive_access: "{{ _elastickv_undo_path }}/archive"
      when: _elastickv_undo_in_s3 | bool

    - name: Read the data of that time, and bring the selection back
      elastickv.cluster.elastickv_command:
        argv: >-
          {{ ['docker', 'run', '--rm', '--name', _elastickv_undo_name, '--pull', 'never', '--network', 'host', '--no-healthcheck',
          '--user', elastickv_user_id ~ ':' ~ elastickv_user_id, '--cap-drop', 'ALL', '--security-opt', 'no-new-privileges']
          + _elastickv_undo_mounts + [elastickv_image, 'undo', _elastickv_undo_archive if _elastickv_undo_in_s3 | bool else '/archive']
          + _elastickv_undo_selection + _elastickv_undo_flags.items() | selectattr(1) | map('join', '=') | list }}
        shown: stdout
      register: __elastickv_undo_result
      changed_when: __elastickv_undo_result.rc != 2 and __elastickv_undo_result.stdout_lines[-1:] != ['there is nothing to change']
      failed_when: false

    - name: Show the result
      ansible.builtin.debug:
        msg: "{{ __elastickv_undo_result.stdout_lines | reject('match', 'working on ') | list }}"
      when: __elastickv_undo_result.stdout | length > 0

    - name: Check that the undo has succeeded
      ansible.builtin.fail:
        msg: "{{ __elastickv_undo_result.stderr or __elastickv_undo_result.msg }}"
      when: __elastickv_undo_result.rc != 0
  always:
    - name: Remove the temporary directory
      ansible.builtin.import_tasks: clean.yml
