---
- name: Decide which nodes to start
  ansible.builtin.include_tasks: preflight.yml

- name: Write the node's secrets
  ansible.builtin.include_tasks: configure.yml

- name: Prepare data of format 0 for their migration
  vars:
    __elastickv_node_holders: >-
      {{ ansible_play_hosts | map('extract', hostvars, '_elastickv_evidence') | selectattr('data.secret_file', 'defined') | list }}
  ansible.builtin.include_tasks: format_0.yml
  when: _elastickv_decision.migrate | length > 0

- name: Start the missing nodes
  ansible.builtin.include_tasks: start.yml

- name: Replace containers with changed settings one at a time
  ansible.builtin.include_tasks: roll.yml
  loop: "{{ _elastickv_node_tls_steps }}"
  loop_control:
    loop_var: __elastickv_node_tls_step
    label: "TLS: {{ __elastickv_node_tls_step.values() | unique | join(', ') }}"

- name: Apply changed passwords and access keys to the running nodes
  ansible.builtin.include_tasks: reload.yml
  when:
    - _elastickv_node_secret_files | length > 0
    - not ansible_check_mode
