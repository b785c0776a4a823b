---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
    rolespec_validate: false
  when: not _elastickv_gathered

- name: Check that the engine answers
  ansible.builtin.fail:
    msg: "{{ inventory_hostname }}: the Docker engine does not answer, so its node may still run, or start with it; start the engine first"
  when: _elastickv_host.docker_installed and not _elastickv_host.docker_socket

- name: Transfer the leadership to another node
  elastickv.cluster.elastickv_leader:
    program: [docker, exec, "{{ elastickv_container_name }}", /app]
    nodes: "{{ _elastickv_addresses }}"
    away_from: "{{ elastickv_id }}"
  when: _elastickv_status.leader == elastickv_id and _elastickv_excluded | length > 0

- name: Stop the container
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: stopped
    comparisons: {"*": ignore}
  when: _elastickv_host.container.status | default('') in ['running', 'restarting', 'paused']
