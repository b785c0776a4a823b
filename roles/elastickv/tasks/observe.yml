---
- name: Gather the facts of the hosts
  vars:
    _elastickv_optional: true
  ansible.builtin.import_tasks: gather.yml

- name: Get the status of the nodes
  vars:
    _elastickv_seen: "{{ _elastickv_facts }}"
  ansible.builtin.import_tasks: ask.yml

- name: Decide which nodes to start
  ansible.builtin.set_fact:
    _elastickv_decision: >-
      {{ _elastickv_nodes | elastickv.cluster._elastickv_decide_for(_elastickv_facts, _elastickv_status, _elastickv_scale, _elastickv_replace,
      _elastickv_restore_step) }}
  run_once: true

- name: Show the decision
  ansible.builtin.debug:
    msg: "{{ _elastickv_decision.lines }}"
  when: _elastickv_decision.lines | length > 0
  run_once: true
