---
# The roles make correct flags of their variables, so only the operator's own flags need the time for this check.
- name: Let the program check the extra flags and the environment
  vars:
    __elastickv_node_container: >-
      {{ ['docker', 'run', '--rm', '--pull', 'never', '--network', 'none', '--user', elastickv_user_id | string]
      + ['--env'] | product(_elastickv_node_environment) | flatten + [elastickv_image] }}
    __elastickv_node_running: "{{ (_elastickv_host | default({})).container | default({}) }}"
  ansible.builtin.command:
    argv: >-
      {{ ([ansible_playbook_python, '-m', 'elastickv'] if _elastickv_processes else __elastickv_node_container)
      + ['serve', '--dryRun'] + _elastickv_node_command }}
    expand_argument_vars: false
  environment: "{{ _elastickv_node_environment }}"
  register: __elastickv_node_checked
  changed_when: false
  # Releases before 0.2.0 cannot check flags.
  failed_when: __elastickv_node_checked.rc != 0 and '-dryRun' not in __elastickv_node_checked.stderr.partition('\n')[0]
  check_mode: false
  when:
    - (elastickv_extra_flags or elastickv_node_environment) | length > 0
    - __elastickv_node_alone | default(false) or inventory_hostname in ansible_play_hosts | elastickv.cluster.elastickv_unlike(hostvars)
    - _elastickv_processes or not ansible_check_mode or _elastickv_host.image | length > 0
    - >-
      elastickv_node_environment | length > 0 or __elastickv_node_running.arguments | default([]) != ['/app'] + _elastickv_node_command
      or __elastickv_node_running.image != _elastickv_host.image.id | default('')
