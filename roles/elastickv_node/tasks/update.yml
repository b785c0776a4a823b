---
- name: Restart the Docker engine with its new options
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_docker_engine
    tasks_from: restart
  when: _elastickv_node_restarts_engine

- name: Replace the container
  ansible.builtin.import_tasks: container.yml
