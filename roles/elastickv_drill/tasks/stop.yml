---
- name: Stop the containers
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: stopped
    comparisons: {"*": ignore}
  when: inventory_hostname in _elastickv_drill_targets and not _elastickv_processes

- name: Stop the processes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: process_stop
    rolespec_validate: false
  when: inventory_hostname in _elastickv_drill_targets and _elastickv_processes
