---
- name: Install the missing packages
  ansible.builtin.include_tasks: install.yml
  when: _elastickv_keeps_machine and _elastickv_docker_engine_plan.packages | length > 0

- name: Write the merged options
  elastickv.cluster.elastickv_docker_options:
    options: "{{ elastickv_docker_engine_options | to_json }}"
  when: _elastickv_keeps_machine and (_elastickv_docker_engine_plan.options or _elastickv_docker_engine_plan.exposed)

- name: Start and enable the engine with systemd
  ansible.builtin.systemd_service:
    name: docker
    # A restart would stop the running nodes, also those of other clusters, so the role elastickv_node restarts such engines one at a time.
    state: >-
      {{ 'restarted' if _elastickv_docker_engine_outdated and not (_elastickv_host.container.running | default(false) or _elastickv_neighbors)
      else 'started' }}
    enabled: true
  when:
    - _elastickv_keeps_machine and _elastickv_host.systemd
    - _elastickv_host.docker_installed or not (_elastickv_host.docker_socket or ansible_check_mode)

- name: Start the engine without systemd
  ansible.builtin.include_tasks: without_systemd.yml
  when: _elastickv_keeps_machine and not _elastickv_host.systemd

- name: Gather the facts of the host again
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
    rolespec_validate: false
