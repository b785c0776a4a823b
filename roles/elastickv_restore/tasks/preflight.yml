---
- name: Get the status of the nodes that --limit excludes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
  when: _elastickv_excluded | length > 0

- name: Check that no excluded node answers
  vars:
    __elastickv_restore_running: "{{ _elastickv_excluded | select('in', _elastickv_status.answering) | list }}"
  ansible.builtin.assert:
    that: __elastickv_restore_running | length == 0
    quiet: true
    fail_msg: >-
      No data was changed, because these excluded nodes still answer: {{ __elastickv_restore_running | join(', ') }}. They could continue the old
      cluster beside the new one. Omit --limit, or first stop the whole cluster with playbooks/stop.yml
  run_once: true
  when: _elastickv_excluded | length > 0

- name: Check the host
  elastickv.cluster.elastickv_host:
    id: "{{ elastickv_id }}"
    data_path: "{{ elastickv_data_path }}"
    marker: "{{ _elastickv_marker }}"
  register: __elastickv_restore_state

- name: Compare the given cluster ID with the one on the hosts
  vars:
    __elastickv_restore_found: >-
      {{ ansible_play_hosts | map('extract', hostvars, '__elastickv_restore_state')
      | map('combine', {}) | map(attribute='data') | map(attribute='cluster_id', default='') | select | unique | sort }}
  ansible.builtin.assert:
    that: __elastickv_restore_found | difference([elastickv_restore_cluster_id]) | length == 0
    quiet: true
    fail_msg: >-
      Nothing was changed. All data of cluster {{ __elastickv_restore_found | join(' and ') }} would be replaced. To do this, add
      -e elastickv_restore_cluster_id={{ __elastickv_restore_found | join(',') }}
  run_once: true

- name: Check that there is one source
  ansible.builtin.assert:
    that:
      - "[elastickv_restore_file, elastickv_restore_snapshot, _elastickv_restore_archive] | select | length == 1"
      - elastickv_restore_to | length == 0 or _elastickv_restore_archive | length > 0
      - elastickv_restore_to | length == 0 or _elastickv_restore_to is match('[0-9-]{10}[T ][0-9]{2}:[0-9]{2}')
    quiet: true
    fail_msg: >-
      Nothing was changed. Set exactly one of elastickv_restore_file, elastickv_restore_snapshot and elastickv_restore_archive;
      elastickv_restore_to needs an archive or elastickv_backup_archive_path, and has the form "2026-12-17 14:05:00"
  run_once: true
