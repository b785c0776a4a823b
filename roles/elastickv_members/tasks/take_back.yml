---
# Afterwards, the machine is like a new one.
- name: Stop the node of the former cluster
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: absent
    stop_timeout: "{{ _elastickv_stop_seconds }}"

- name: Move the data of the former cluster aside
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_data_directory
    tasks_from: set_aside

- name: Remove the marker of the former cluster
  elastickv.cluster.elastickv_files:
    files: [{path: "{{ _elastickv_marker }}", state: absent}, {path: "{{ _elastickv_restore_record_file }}", state: absent}]
