---
- name: Create, start or update the container
  vars:
    __elastickv_node_settings: >-
      memory={{ _elastickv_node_memory }} nofile={{ elastickv_node_nofile }} stop={{ _elastickv_stop_seconds }}
      environment={{ elastickv_node_environment | sort | join(',') }} log={{ elastickv_node_log_options | sort | join(',') }}
    __elastickv_node_options: &options
      name: "{{ elastickv_container_name }}"
      image: "{{ elastickv_image }}"
      pull: never
      state: "{{ __elastickv_node_state | default('started') }}"
      restart_policy: unless-stopped
      stop_timeout: "{{ _elastickv_stop_seconds }}"
      network_mode: host
      # The process needs only its data directory and its ports.
      user: "{{ elastickv_user_id }}:{{ elastickv_user_id }}"
      cap_drop: [ALL]
      read_only: true
      security_opts: [no-new-privileges]
      volumes: "{{ _elastickv_node_volumes }}"
      command: "{{ ['/app'] + _elastickv_node_command }}"
      command_handling: correct
      env: "{{ _elastickv_node_environment }}"
      log_driver: "{{ elastickv_node_log_driver }}"
      log_options: "{{ elastickv_node_log_options }}"
      # The module overlooks removed settings, and Docker refuses most changes of the memory in place. A changed label replaces the container.
      labels: >-
        {{ {'org.elastickv.settings': __elastickv_node_settings}
        | combine({'org.elastickv.cluster': _elastickv_name | string} if _elastickv_name else {}) }}
  community.docker.docker_container:
    <<: *options
    ulimits: "{{ ['nofile:' ~ elastickv_node_nofile ~ ':' ~ elastickv_node_nofile] if elastickv_node_nofile | int else omit }}"
    memory: "{{ _elastickv_node_memory if _elastickv_node_memory | int else omit }}"
  # The differences would show the environment, which may have secrets.
  diff: "{{ ansible_diff_mode and not elastickv_node_environment }}"
  register: __elastickv_node_container
  check_mode: "{{ ansible_check_mode or __elastickv_node_only_look | default(false) }}"
  changed_when: __elastickv_node_container.changed and (ansible_check_mode or not __elastickv_node_only_look | default(false))
  when:
    # Check mode cannot compare the container with an image that does not exist yet.
    - not ansible_check_mode or (_elastickv_host.image and _elastickv_host.docker_usable) is truthy
    # The limit of open files cannot change without the label. `docker update` can change the memory.
    - >-
      not __elastickv_node_facts_are_current | default(false)
      or not _elastickv_host | elastickv.cluster._elastickv_runs_with(__elastickv_node_options | combine({'memory': _elastickv_node_memory}))
