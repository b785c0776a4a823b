---
- name: Remove the container of the node, and that of the archiver if the data is removed
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}{{ item }}"
    state: absent
  loop: "{{ ([''] if _elastickv_host.container else []) + (['-archive'] if elastickv_cleanup_data | bool and _elastickv_host.archiver else []) }}"
  tags: [containers]

- name: Stop the node if it is a process
  ansible.builtin.import_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: process_stop
    rolespec_validate: false
  tags: [processes, never]

- name: Remove the data of this cluster
  when: elastickv_cleanup_data | bool
  block:
    - name: Remove the content of the data directory
      elastickv.cluster.elastickv_data:
        path: "{{ elastickv_data_path }}"
        state: removed
        cluster_id: "{{ elastickv_cleanup_cluster_id }}"

    - name: Remove the marker, the secrets and the certificate
      elastickv.cluster.elastickv_files:
        files:
          - {path: "{{ _elastickv_marker }}", state: absent}
          - {path: "{{ _elastickv_former_members_file }}", state: absent}
          - {path: "{{ _elastickv_restore_record_file }}", state: absent}
          - {path: "{{ _elastickv_neighbors_record_file }}", state: absent}
          - {path: "{{ elastickv_config_path }}/protections", state: absent}
          - {path: "{{ elastickv_config_path }}/secrets", state: absent}
          - {path: "{{ elastickv_config_path }}/archive", state: absent}
          - {path: "{{ _elastickv_tls_path }}", state: absent}
          - {path: "{{ _elastickv_restic_file }}", state: absent}

    - name: Remove the timers for backups, and the firewall rules
      ansible.builtin.include_role:
        name: "elastickv.cluster.elastickv_{{ __elastickv_cleanup_part.key }}"
        tasks_from: remove
      loop: "{{ {'backup': _elastickv_host.files.timer, 'firewall': _elastickv_host.files.firewall} | dict2items | selectattr('value') | list }}"
      loop_control:
        loop_var: __elastickv_cleanup_part
        label: "{{ __elastickv_cleanup_part.key }}"
      when: _elastickv_keeps_machine and not _elastickv_processes

    - name: Remove the encrypted directories, and the service that unlocks them
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_encryption
        tasks_from: run
      vars:
        _elastickv_encryption_step: remove
      when: _elastickv_host.files.encrypted is truthy
