---
- name: Remove the container, and with the data also the one that archives it
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}{{ item }}"
    state: absent
  loop: "{{ ['', '-archive'] if elastickv_cleanup_data | bool else [''] }}"
  when: __elastickv_cleanup_host.docker_usable
  tags: [containers]

- name: Stop the node if it is a process
  ansible.builtin.import_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: process_stop
  tags: [processes, never]

- name: Remove the data of this cluster
  when: elastickv_cleanup_data | bool
  block:
    - name: Check the host again, now that the node is stopped
      elastickv.cluster.elastickv_host:
        id: "{{ elastickv_id }}"
        data_path: "{{ elastickv_data_path }}"
        marker: "{{ _elastickv_marker }}"
      register: __elastickv_cleanup_last

    - name: Check that the data does not belong to another cluster now
      ansible.builtin.assert:
        that: __elastickv_cleanup_last.data.cluster_id | default('') in ['', elastickv_cleanup_cluster_id]
        quiet: true
        fail_msg: >-
          {{ inventory_hostname }}: {{ elastickv_data_path }} now contains {{ __elastickv_cleanup_last.data.cluster_id | default('') }};
          its data was not removed

    - name: List the content of the data directory
      ansible.builtin.find:
        paths: "{{ elastickv_data_path }}"
        file_type: any
        hidden: true
      register: __elastickv_cleanup_files

    - name: Remove the content of the data directory
      ansible.builtin.file:
        path: "{{ item.path }}"
        state: absent
      loop: "{{ __elastickv_cleanup_files.files }}"
      loop_control:
        label: "{{ item.path }}"

    - name: Remove the marker, the secrets and the certificate
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: ["{{ _elastickv_marker }}", "{{ elastickv_config_path }}/secrets", "{{ _elastickv_tls_path }}"]

    - name: Remove the timers for backups
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: remove
      when: _elastickv_keeps_machine

    - name: Remove the firewall rules
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_firewall
        tasks_from: remove
      when: _elastickv_keeps_machine
