---
- name: Get the status of the nodes that --limit excludes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
  run_once: true
  when: _elastickv_excluded | length > 0

- name: Check that no excluded node answers
  vars:
    __elastickv_restore_running: "{{ _elastickv_excluded | select('in', _elastickv_status.answering) | list }}"
  ansible.builtin.assert:
    that: __elastickv_restore_running | length == 0
    quiet: true
    fail_msg: >-
      No data was changed, because these excluded nodes still answer: {{ __elastickv_restore_running | join(', ') }}. They could continue the old
      cluster beside the new one. Omit --limit, or first stop the whole cluster: {{ _elastickv_ansible }} elastickv.cluster.stop
  run_once: true
  when: _elastickv_excluded | length > 0

- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

- name: Compare the given cluster ID with the one on the hosts
  vars:
    __elastickv_restore_found: "{{ _elastickv_facts.values() | map(attribute='data') | map(attribute='cluster_id', default='') | select | unique | sort }}"
  ansible.builtin.assert:
    that: __elastickv_restore_found | difference([elastickv_restore_cluster_id]) | length == 0
    quiet: true
    fail_msg: >-
      Nothing was changed. All data of cluster {{ __elastickv_restore_found | join(' and ') }} would be replaced. To do this, add
      -e elastickv_restore_cluster_id={{ __elastickv_restore_found | join(',') }}
  run_once: true

# Only -e overrides the variables of a task.
- name: Find out what was given on the command line
  vars:
    elastickv_backup_repository: not given  # noqa: var-naming[no-role-prefix]
    elastickv_restore_to: not given
  ansible.builtin.set_fact:
    # It may be the repository of another cluster, which the timers of this one must not use.
    _elastickv_restore_own_repository: "{{ elastickv_backup_repository == 'not given' }}"
    _elastickv_restore_time_given: "{{ elastickv_restore_to != 'not given' }}"

- name: Check that there is one source
  ansible.builtin.assert:
    that:
      - "[elastickv_restore_file, elastickv_restore_snapshot, _elastickv_restore_archive] | select | length == 1"
      - elastickv_restore_to | length == 0 or _elastickv_restore_archive | length > 0
      - not (_elastickv_restore_time_given and _elastickv_restore_archive and not elastickv_restore_to)
    quiet: true
    fail_msg: >-
      Nothing was changed. Set exactly one of elastickv_restore_file, elastickv_restore_snapshot and elastickv_restore_archive;
      elastickv_restore_to needs an archive or elastickv_backup_archive_path, and is a time such as "2026-12-17 14:05:00".
      This shows the times of the archive, on any machine: docker exec {{ elastickv_container_name }}-archive /app restore /archive --list
  run_once: true
