---
- name: Start the containers
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: started
    comparisons: {"*": ignore}
  when: inventory_hostname in _elastickv_drill_targets and not _elastickv_processes

- name: Start the processes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: process_start
    rolespec_validate: false
  when: inventory_hostname in _elastickv_drill_targets and _elastickv_processes
