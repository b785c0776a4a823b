---
- name: Compare the container with the settings
  vars:
    __elastickv_node_only_look: true
    __elastickv_node_facts_are_current: "{{ __elastickv_node_step == 0 }}"
  ansible.builtin.import_tasks: container.yml
  # start.yml has just given its containers the settings of the first step.
  when: not ((ansible_check_mode or __elastickv_node_step == 0) and inventory_hostname in _elastickv_node_starting)

- name: Determine whether the node must be changed
  ansible.builtin.set_fact:
    # The founder loses its bootstrap flags (docs/decisions/0012).
    _elastickv_node_differs: >-
      {{ __elastickv_node_container.actions | default([]) | length > 0 or _elastickv_node_restarts_engine or _elastickv_node_awaits_encryption
      or (_elastickv_node_founder and __elastickv_node_step == 0) }}
    _elastickv_node_restarts_docker: "{{ _elastickv_node_restarts_engine }}"

- name: Change one node after the other
  ansible.builtin.include_tasks: turns.yml
  vars:
    __elastickv_node_chosen: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('_elastickv_node_differs') | map(attribute='inventory_hostname') | list }}
    __elastickv_node_work: update.yml
    __elastickv_node_cluster_is_new: "{{ _elastickv_decision.bootstrap and __elastickv_node_step == 0 }}"
  when: not ansible_check_mode and __elastickv_node_chosen | length > 0
