---
- name: Determine the state of all nodes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: observe
    rolespec_validate: false

- name: Check that it is safe to start nodes
  vars:
    __elastickv_node_silent: "{{ _elastickv_facts.items() | rejectattr('1.reachable') | map('first') | list }}"
    _elastickv_problems: "{{ _elastickv_decision.refusals or __elastickv_node_silent | map('regex_replace', '$', ': cannot be reached') | list }}"
    _elastickv_outcome: "No container was changed. Verdict {{ _elastickv_decision.verdict }}; solve the problems above first"
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: refuse
  when: _elastickv_problems | length > 0
  run_once: true
