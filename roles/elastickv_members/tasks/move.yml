---
# Every step changes the configuration by one vote, so the cluster keeps all acknowledged writes wherever this ends.
- name: Wait until the members are healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
  vars:
    _elastickv_learners: "{{ _elastickv_members_learners }}"
    _elastickv_stable_seconds: 0
  run_once: true

- name: Promote one learner after the other
  elastickv.cluster.elastickv_member:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    id: "{{ item.id }}"
    address: "{{ item.raft }}"
    state: voter
    timeout: "{{ elastickv_members_join_seconds }}"
  loop: "{{ _elastickv_members_promoted }}"
  loop_control:
    label: "{{ item.host }}"
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true

- name: Demote one voter after the other; the leader first transfers the leadership
  elastickv.cluster.elastickv_member:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    id: "{{ item.id }}"
    address: "{{ item.raft }}"
    state: learner
  loop: "{{ _elastickv_members_demoted }}"
  loop_control:
    label: "{{ item.host }}"
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true

- name: Wait until the cluster is healthy with its new voters
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
  run_once: true
