---
# Operators often compute these networks from hostvars, and Ansible cannot read such variables through hostvars.
- name: Evaluate the networks that the firewall admits
  ansible.builtin.set_fact:
    _elastickv_preflight_networks:
      admin: "{{ elastickv_firewall_admin_networks | default([]) }}"
      client: "{{ elastickv_firewall_client_networks | default([]) }}"
      monitoring: "{{ elastickv_firewall_monitoring_networks | default([]) }}"
  when: elastickv_firewall_enabled | default(false) | bool

- name: Find mistakes in the inventory
  ansible.builtin.set_fact:
    _elastickv_preflight_static: >-
      {{ groups['elastickv']
      | elastickv.cluster.elastickv_static_problems(hostvars, role_path | dirname | elastickv.cluster.elastickv_known + _elastickv_old_variables | list) }}
    _elastickv_preflight_warnings: "{{ groups['elastickv'] | elastickv.cluster.elastickv_static_warnings(hostvars) }}"
  run_once: true

- name: Show warnings
  ansible.builtin.debug:
    msg: "WARNING: {{ _elastickv_preflight_warnings | join('; ') }}"
  run_once: true
  when: _elastickv_preflight_warnings | length > 0

- name: Report all mistakes in the inventory
  ansible.builtin.assert:
    that: _elastickv_preflight_static | length == 0
    quiet: true
    fail_msg: "{{ ['Nothing was changed. The inventory has mistakes:'] + _elastickv_preflight_static }}"
  run_once: true
