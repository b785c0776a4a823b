---
- name: Show what would change
  ansible.builtin.debug:
    msg: "{{ ansible_play_hosts | first }} would restore the backup and begin a new cluster; check mode does not read the backup"
  changed_when: true
  run_once: true
  when: ansible_check_mode

- name: Replace the data
  when: not ansible_check_mode
  block:
    # All this happens while the cluster still runs, so that a damaged backup, a wrong password or a wrong flag causes no outage.
    - name: Check the connections between the machines
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gather
      vars:
        _elastickv_probe: true

    - name: Report the problems
      vars:
        _elastickv_problems: "{{ _elastickv_facts | elastickv.cluster._elastickv_peer_problems }}"
        _elastickv_outcome: No data was changed; solve the problems above first
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: refuse
      when: _elastickv_problems | length > 0

    - name: Check the flags
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: check

    - name: Create the new data beside the present data
      ansible.builtin.include_tasks: prepare.yml
      when: not _elastickv_restore_checked.record

    - name: Continue the interrupted run
      ansible.builtin.set_fact:
        _elastickv_restore_record: "{{ _elastickv_restore_checked.record }}"
      when: _elastickv_restore_checked.record | length > 0
      run_once: true

    - name: Say which data the new cluster gets
      ansible.builtin.debug:
        msg: >-
          {{ 'An interrupted run is continued. ' if _elastickv_restore_checked.record else '' }}{{ _elastickv_restore_record.host }} begins
          cluster {{ _elastickv_restore_record.cluster_id }} with the data of {{ _elastickv_restore_record.source }}
      run_once: true

    - name: Record the restore, so that it can be continued
      elastickv.cluster.elastickv_files:
        files:
          - {path: "{{ elastickv_config_path }}", state: directory}
          - {path: "{{ _elastickv_restore_record_file }}", content: "{{ _elastickv_restore_record | to_nice_json(indent=2) }}\n"}

    - name: End the former cluster
      ansible.builtin.include_tasks: end.yml
      vars:
        __elastickv_restore_new: "{{ _elastickv_restore_record.cluster_id }}"
        __elastickv_restore_has: "{{ [_elastickv_host.data.cluster_id | default(''), _elastickv_host.marker.cluster_id | default('')] }}"
      # When the new cluster has begun, a node without a cluster is one that is joining it.
      when: __elastickv_restore_has | difference(['', __elastickv_restore_new]) | length > 0 or not _elastickv_restore_begun

    - name: Begin the new cluster on the host that has the data
      ansible.builtin.include_tasks: begin.yml
      when: inventory_hostname == _elastickv_restore_record.host and not _elastickv_restore_begun
