---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
    rolespec_validate: false

- name: Check that the cluster ID of the data can be read
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }}: nothing was removed, because {{ elastickv_data_path }} is locked. If the key is lost, delete that directory
      yourself. Otherwise unlock it: {{ _elastickv_ansible }} elastickv.cluster.start
  when: elastickv_cleanup_data | bool and _elastickv_host.data.state == 'locked'
  any_errors_fatal: true

- name: Compare the given cluster ID with the one on this host
  vars:
    __elastickv_cleanup_found: "{{ [_elastickv_host.data, _elastickv_host.marker] | map(attribute='cluster_id', default='') | select | unique | list }}"
  ansible.builtin.assert:
    that:
      - elastickv_cleanup_cluster_id | length > 0
      - __elastickv_cleanup_found in [[], [elastickv_cleanup_cluster_id]]
      - _elastickv_host.data.state != 'foreign'
    quiet: true
    fail_msg: >-
      {{ inventory_hostname }}: nothing was removed. elastickv_cleanup_cluster_id is "{{ elastickv_cleanup_cluster_id }}" and
      {{ elastickv_data_path }} contains {{ __elastickv_cleanup_found | join(' and ') or _elastickv_host.data.state }};
      set it to the ID of the cluster whose data should be removed
  when: elastickv_cleanup_data | bool
  any_errors_fatal: true

- name: Check that the remaining nodes keep their quorum
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: keep_quorum
    rolespec_validate: false
  vars:
    _elastickv_seen: "{{ _elastickv_facts }}"
  run_once: true

- name: Check that a running cluster is removed on purpose
  ansible.builtin.assert:
    that: _elastickv_status.answering | length == 0 or _elastickv_excluded | length > 0 or elastickv_cleanup_cluster_id in _elastickv_status.cluster_ids
    quiet: true
    fail_msg: >-
      Nothing was removed, because the cluster {{ _elastickv_status.cluster_ids | join(' and ') }} is running; set
      elastickv_cleanup_cluster_id to its ID, or stop it first: {{ _elastickv_ansible }} elastickv.cluster.stop
  run_once: true
