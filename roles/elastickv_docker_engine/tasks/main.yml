---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

- name: Install, configure and start the engine
  ansible.builtin.include_tasks: change.yml
  when: _elastickv_docker_engine_plan.needed
