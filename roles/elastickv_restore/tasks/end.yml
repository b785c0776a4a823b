---
- name: Remove the container
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: absent
    stop_timeout: "{{ _elastickv_stop_seconds }}"

- name: Move the present data aside, and use the new data
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_data_directory
    tasks_from: set_aside
  vars:
    _elastickv_data_directory_aside: "{{ _elastickv_restore_record.aside }}"
    _elastickv_data_directory_replacement: "{{ _elastickv_restore_draft if inventory_hostname == _elastickv_restore_record.host else '' }}"
  when: _elastickv_host.data.cluster_id | default('') != _elastickv_restore_record.cluster_id

- name: Remove the marker of the former cluster
  elastickv.cluster.elastickv_files:
    files: [{path: "{{ _elastickv_marker }}", state: absent}]
