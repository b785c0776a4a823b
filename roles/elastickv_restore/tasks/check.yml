---
- name: Check that a recovery is not in check mode
  ansible.builtin.fail:
    msg: >-
      Nothing was changed. Check mode cannot inspect the data, because the nodes must stop for this. Omit --check: without
      elastickv_restore_cluster_id, the playbook changes no data and only shows what is left
  when: ansible_check_mode and _elastickv_restore_playbook == 'recover'
  run_once: true

- name: Determine the state of all nodes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: observe
  when: not _elastickv_gathered

- name: Check that the cluster loses no protection
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: protections
    rolespec_validate: false
  vars:
    _elastickv_guarded: node

# Only -e overrides the variables of a task. Two of these belong to another role, so they lack the prefix of this one.
- name: Find out what was given on the command line
  vars:
    elastickv_backup_repository: not given  # noqa: var-naming[no-role-prefix]
    elastickv_backup_password: not given  # noqa: var-naming[no-role-prefix]
    elastickv_restore_to: not given
  ansible.builtin.set_fact:
    # They may be those of another cluster, which the timers and the archive of this one must not use.
    _elastickv_restore_own_repository: >-
      {{ _elastickv_restore_playbook == 'recover' or (elastickv_backup_repository == 'not given'
      and (elastickv_backup_password == 'not given' or not elastickv_restore_archive | elastickv.cluster._elastickv_in_bucket)) }}
    _elastickv_restore_time_given: "{{ elastickv_restore_to != 'not given' }}"

- name: Look for an interrupted run, and for reasons to refuse
  ansible.builtin.set_fact:
    _elastickv_restore_checked: >-
      {{ _elastickv_facts | elastickv.cluster._elastickv_restore_check(_elastickv_restore_request, _elastickv_status, _elastickv_excluded,
      _elastickv_chosen) }}
    _elastickv_restore_began: "{{ _elastickv_facts.values() | selectattr('reachable') | map(attribute='controller_clock.0') | list | min | default(0) }}"
  run_once: true

- name: Report the problems
  vars:
    _elastickv_problems: "{{ _elastickv_restore_checked.problems }}"
    _elastickv_outcome: Nothing was changed; solve the problems above first
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: refuse
  when: _elastickv_problems | length > 0
  run_once: true

- name: Check that there is one source
  ansible.builtin.assert:
    that:
      - "[elastickv_restore_file, elastickv_restore_snapshot, _elastickv_restore_archive] | select | length == 1"
      - elastickv_restore_to | length == 0 or _elastickv_restore_archive | length > 0
      - not (_elastickv_restore_time_given and _elastickv_restore_archive and not elastickv_restore_to)
      - elastickv_restore_source | length == 0
    quiet: true
    fail_msg: >-
      Nothing was changed. Set exactly one of elastickv_restore_file, elastickv_restore_snapshot and elastickv_restore_archive;
      elastickv_restore_to needs an archive or elastickv_backup_archive_path, and is a time such as "2026-12-17 14:05:00"; doctor and
      docs/archive.md say how to find it. To use the newest data, or elastickv_restore_source, run recover.yml instead
  when: _elastickv_restore_playbook == 'restore'
  run_once: true

- name: Check that a recovery has no variables of a restore
  ansible.builtin.assert:
    that: "[elastickv_restore_file, elastickv_restore_snapshot, elastickv_restore_to] | select | length == 0"
    quiet: true
    fail_msg: >-
      Nothing was changed. recover.yml uses the newest data. For elastickv_restore_file, elastickv_restore_snapshot or
      elastickv_restore_to, run restore.yml instead
  when: _elastickv_restore_playbook == 'recover'
  run_once: true

- name: Check that an archive can be read as it was earlier
  ansible.builtin.fail:
    msg: Nothing was changed. elastickv_restore_as_of needs an archive in a bucket with versioning (docs/object-storage.md)
  when: elastickv_restore_as_of | string | length > 0 and not _elastickv_restore_in_bucket
  run_once: true

- name: Show what can be recovered, before the machines are set up
  when:
    - _elastickv_restore_playbook == 'recover' and not _elastickv_restore_checked.record and not elastickv_restore_as_of
    - _elastickv_restore_archive | length > 0 or elastickv_backup_repository | default('') | length > 0
  block:
    - name: Look into the archive and the repository
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: survey
      vars:
        _elastickv_backup_surveyed_archive: "{{ _elastickv_restore_archive }}"

    - name: Show the contents of the archive and the backup repository
      ansible.builtin.debug:
        msg: "{{ _elastickv_backup_in_archive | elastickv.cluster._elastickv_backup_contents(_elastickv_backup_in_repository) }}"
      run_once: true
