---
- name: Restart the Docker engine with its new options
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_docker_engine
    tasks_from: restart
  when: _elastickv_node_restarts_engine

- name: Bring back the other clusters on the machine
  ansible.builtin.include_tasks: neighbors_return.yml
  when: __elastickv_node_affects_neighbors

- name: Replace the directories by encrypted copies
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_encryption
    tasks_from: run
  vars:
    _elastickv_encryption_step: convert
  when: _elastickv_node_awaits_encryption

- name: Replace the container
  ansible.builtin.import_tasks: container.yml
