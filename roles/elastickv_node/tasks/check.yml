---
- name: Let the program check the flags and the environment
  vars:
    __elastickv_node_config: "{{ 'config' in elastickv_extra_flags or 'ELASTICKV_CONFIG' in elastickv_node_environment }}"
    # The environment may have secrets, so it must not be on a command line.
    __elastickv_node_docker_run: >-
      {{ ['docker', 'run', '--rm', '--pull=never', '--network=none', '--user=' ~ elastickv_user_id, '--env-file=/dev/stdin']
      + (['--volume=' ~ elastickv_data_path ~ ':/var/lib/elastickv:ro'] if __elastickv_node_config else []) + [elastickv_image] }}
    __elastickv_node_running: "{{ (_elastickv_host | default({})).container | default({}) }}"
  ansible.builtin.command:
    argv: >-
      {{ ([ansible_playbook_python, '-m', 'elastickv'] if _elastickv_processes else __elastickv_node_docker_run)
      + ['serve', '--dryRun'] + _elastickv_node_command }}
    stdin: "# variables\n{{ _elastickv_node_environment.items() | map('join', '=') | join('\n') }}"
    expand_argument_vars: false
  environment: "{{ _elastickv_node_environment if _elastickv_processes else {} }}"
  changed_when: false
  check_mode: false
  any_errors_fatal: true
  when:
    - _elastickv_processes or (_elastickv_host | default({})).image | default({}) | length > 0
    - >-
      elastickv_node_environment | length > 0 or __elastickv_node_running.arguments | default([]) != ['/app'] + _elastickv_node_command
      or __elastickv_node_running.image != _elastickv_host.image.id | default('')
    - __elastickv_node_alone | default(false) or inventory_hostname in ansible_play_hosts | elastickv.cluster._elastickv_unlike(hostvars)
