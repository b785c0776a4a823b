---
- name: Find mistakes in the variables
  ansible.builtin.set_fact:
    _elastickv_preflight_found: >-
      {{ query('ansible.builtin.varnames', '^elastickv_') | elastickv.cluster._elastickv_variable_problems }}

- name: Find mistakes in the IDs, addresses, paths and zones
  ansible.builtin.set_fact:
    _elastickv_preflight_static: "{{ groups['elastickv'] | elastickv.cluster._elastickv_node_problems(hostvars) }}"
    _elastickv_preflight_warnings: "{{ groups['elastickv'] | elastickv.cluster._elastickv_static_warnings(hostvars) }}"
  run_once: true

- name: Find mistakes in the settings of the endpoints
  vars:
    __elastickv_preflight_endpoints: "{{ groups | elastickv.cluster._elastickv_endpoint_problems(hostvars) }}"
    __elastickv_preflight_others: "{{ ansible_play_hosts | map('extract', hostvars, '_elastickv_preflight_found') | flatten }}"
  ansible.builtin.set_fact:
    _elastickv_preflight_static: "{{ __elastickv_preflight_endpoints }}"
    _elastickv_preflight_warnings: >-
      {{ _elastickv_preflight_warnings
      + ([] if __elastickv_preflight_endpoints or __elastickv_preflight_others else groups | elastickv.cluster._elastickv_endpoint_warnings(hostvars)) }}
  run_once: true
  when: groups['elastickv_endpoint'] | default([]) | length > 0 and not _elastickv_preflight_static

- name: Show warnings
  ansible.builtin.debug:
    msg: "WARNING: {{ _elastickv_preflight_warnings | join('; ') }}"
  run_once: true
  when: _elastickv_preflight_warnings | length > 0

- name: Show which zones may be lost
  vars:
    __elastickv_preflight_zones: "{{ _elastickv_nodes | elastickv.cluster._elastickv_survived_zones }}"
  ansible.builtin.debug:
    msg: "The cluster survives the loss of zone {{ __elastickv_preflight_zones | join(', or of zone ') }}"
  run_once: true
  when: not _elastickv_preflight_static and __elastickv_preflight_zones | length > 0

- name: Check the hosts
  ansible.builtin.include_tasks: hosts.yml
  when: elastickv_preflight_hosts | bool and not _elastickv_preflight_static

- name: Report all problems
  vars:
    __elastickv_preflight_examined: "{{ elastickv_preflight_hosts | bool and not _elastickv_preflight_static }}"
    _elastickv_problems: >-
      {{ (ansible_play_hosts | map('extract', hostvars, '_elastickv_preflight_found') | flatten + _elastickv_preflight_static)
      | elastickv.cluster._elastickv_grouped }}
    _elastickv_outcome: >-
      Nothing was changed. {{ 'Verdict ' ~ _elastickv_decision.verdict if __elastickv_preflight_examined else 'The inventory has mistakes' }};
      solve the problems above first
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: refuse
  when: _elastickv_problems | length > 0
  run_once: true
