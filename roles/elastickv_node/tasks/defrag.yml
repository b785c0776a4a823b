---
# The program checks the health itself, because a node with a full disk is a reason to go on.
- name: Find a host whose node runs
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
  run_once: true

- name: Check that a node runs
  ansible.builtin.fail:
    msg: Nothing was changed. No node runs on a host that can be reached; start the cluster first.
  when: not _elastickv_asked
  run_once: true

- name: Defragment the nodes
  elastickv.cluster.elastickv_defrag:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    only: "{{ _elastickv_chosen | map(attribute='id') | list }}"
    rewrite: "{{ elastickv_node_defrag_rewrite | bool }}"
  delegate_to: "{{ _elastickv_asked.host }}"
  register: __elastickv_node_defragmented
  run_once: true

- name: Show the sizes
  ansible.builtin.debug:
    msg: "{{ __elastickv_node_defragmented.lines }}"
  run_once: true
