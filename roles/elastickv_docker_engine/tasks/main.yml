---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

- name: Compare the options of the engine with the inventory
  elastickv.cluster.elastickv_docker_options:
    options: "{{ elastickv_docker_engine_options | to_json }}"
  register: _elastickv_docker_engine_compared
  check_mode: true
  diff: false
  changed_when: false
  when: elastickv_docker_engine_options | length > 0

- name: Install, configure and start the engine
  ansible.builtin.include_tasks: change.yml
  when: _elastickv_docker_engine_plan.needed
