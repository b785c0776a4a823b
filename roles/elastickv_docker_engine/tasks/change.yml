---
- name: Install the missing packages
  ansible.builtin.include_tasks: install.yml
  when: _elastickv_keeps_machine and _elastickv_docker_engine_plan.packages | length > 0

- name: Write the merged options
  elastickv.cluster.elastickv_files:
    files: >-
      {{ [{'path': '/etc/docker', 'state': 'directory'}]
      + ([{'path': '/etc/docker/daemon.json.before-elastickv', 'content': _elastickv_host.files.docker_options}]
      if _elastickv_host.files.docker_options else [])
      + [{'path': '/etc/docker/daemon.json', 'content': _elastickv_docker_engine_plan.options}] }}
  # The address of a proxy may contain its password.
  diff: "{{ ansible_diff_mode and '@' not in _elastickv_docker_engine_plan.options ~ _elastickv_host.files.docker_options }}"
  when: _elastickv_keeps_machine and _elastickv_docker_engine_plan.options | length > 0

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
