---
- name: Compare the container with the settings
  vars:
    __elastickv_node_only_look: true
  ansible.builtin.import_tasks: container.yml
  when: not (ansible_check_mode and inventory_hostname in _elastickv_decision.start)

- name: Determine whether the node must be changed
  ansible.builtin.set_fact:
    _elastickv_node_differs: "{{ __elastickv_node_container.actions | default([]) | length > 0 or _elastickv_node_restarts_engine }}"
    _elastickv_node_restarts_docker: "{{ _elastickv_node_restarts_engine }}"

- name: Change one node after the other
  ansible.builtin.include_tasks: turns.yml
  vars:
    __elastickv_node_chosen: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('_elastickv_node_differs') | map(attribute='inventory_hostname') | list }}
    __elastickv_node_work: update.yml
  when: not ansible_check_mode and __elastickv_node_chosen | length > 0
