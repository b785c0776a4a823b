---
- name: Check that there is an archive, a time and a selection
  vars:
    __elastickv_undo_of_keys: >-
      {{ {'elastickv_undo_database': elastickv_undo_database, 'elastickv_undo_match': elastickv_undo_match, 'elastickv_undo_prefix': elastickv_undo_prefix,
      'elastickv_undo_into_database': elastickv_undo_into_database}.items() | rejectattr(1, 'none') | map('first') | list }}
    __elastickv_undo_of_tables: >-
      {{ {'elastickv_undo_table': elastickv_undo_table, 'elastickv_undo_into_table': elastickv_undo_into_table}.items()
      | rejectattr(1, 'none') | map('first') | list }}
    __elastickv_undo_missing: >-
      {{ 'The inventory has no elastickv_backup_archive_path; set elastickv_undo_archive' if not _elastickv_undo_archive
      else 'Set elastickv_undo_to to a time before the mistake' if not elastickv_undo_to and not elastickv_undo_archive
      else 'Select data with elastickv_undo_database, elastickv_undo_match or elastickv_undo_table' if not _elastickv_undo_selection
      else __elastickv_undo_of_keys[0] ~ ' cannot be used with ' ~ __elastickv_undo_of_tables[0] ~ '; run the playbook once for the keys and once for the table'
      if __elastickv_undo_of_keys and __elastickv_undo_of_tables
      else 'elastickv_undo_into_database needs elastickv_undo_database' if elastickv_undo_into_database is not none and elastickv_undo_database is none
      else 'elastickv_undo_into_table needs elastickv_undo_table' if elastickv_undo_into_table is not none and elastickv_undo_table is none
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

- name: Tell doctor and the console that the data are back
  # A copy under another name, or a part of a database, does not undo a deletion.
  when: not ansible_check_mode and _elastickv_undo_selection | length == 1
  ignore_unreachable: true
  block:
    - name: Read what the playbooks have told the node
      ansible.builtin.slurp:
        src: "{{ elastickv_data_path }}/playbooks.json"
      register: __elastickv_undo_told
      failed_when: false  # a node that was started by hand has no such file

    - name: Add the selection
      vars:
        __elastickv_undo_now: {undone: "{{ {_elastickv_undo_selection[0][2:]: now().timestamp()} }}"}
      elastickv.cluster.elastickv_files:
        files:
          - path: "{{ elastickv_data_path }}/playbooks.json"
            content: "{{ __elastickv_undo_told.content | b64decode | from_json | combine(__elastickv_undo_now, recursive=true) | to_json | string }}"
      changed_when: false
      when: __elastickv_undo_told.content is defined
