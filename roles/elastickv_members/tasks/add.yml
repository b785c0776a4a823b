---
- name: Wait until the members are healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
    rolespec_validate: false
  vars:
    _elastickv_absent: "{{ _elastickv_members_joining | map(attribute='id') | list }}"
    _elastickv_learners: "{{ _elastickv_members_learners }}"
    _elastickv_stable_seconds: 0
  run_once: true

- name: Remove the members that have lost their data
  ansible.builtin.include_tasks: replace.yml
  when: _elastickv_members_replaced | length > 0

- name: Note in the marker that the node is replaced
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: mark
  vars:
    _elastickv_node_cluster_id: "{{ _elastickv_decision.cluster_id }}"
  when: inventory_hostname in _elastickv_members_hosts and inventory_hostname in elastickv_replace | elastickv.cluster._elastickv_names

- name: Start the nodes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: begin
  when: inventory_hostname in _elastickv_members_hosts

- name: Add one node after the other, and promote each new voter when it has received the data
  elastickv.cluster.elastickv_member:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    id: "{{ item.id }}"
    address: "{{ item.raft }}"
    state: "{{ 'learner' if item.learner else 'voter' }}"
    timeout: "{{ elastickv_members_join_seconds }}"
  loop: "{{ _elastickv_members_joining }}"
  loop_control:
    label: "{{ item.host }}"
    index_var: __elastickv_members_done
  when: __elastickv_members_done == 0 or __elastickv_members_added.after is defined
  register: __elastickv_members_added
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true

- name: Wait until the cluster is healthy with these nodes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
    rolespec_validate: false
  vars:
    _elastickv_learners: "{{ _elastickv_members_learners }}"
    # Nothing has waited for the data of a learner yet.
    __elastickv_members_learns: "{{ _elastickv_members_joining | selectattr('learner') | list | length > 0 }}"
    _elastickv_wait_seconds: "{{ _elastickv_gate_seconds | int + (elastickv_members_join_seconds | int if __elastickv_members_learns else 0) }}"
    _elastickv_patient: "{{ not elastickv_members_join_seconds | int if __elastickv_members_learns else elastickv_gate_seconds is none }}"
  run_once: true
