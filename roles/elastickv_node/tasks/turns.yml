---
- name: Sort the nodes, broken ones first and the leader last
  ansible.builtin.set_fact:
    _elastickv_node_turns: >-
      {{ _elastickv_nodes | selectattr('host', 'in', __elastickv_node_chosen) | list | elastickv.cluster._elastickv_turns(_elastickv_status) }}
  run_once: true

# Each turn ends with a healthy cluster, so only the first one needs this.
- name: Wait until the other nodes are healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
    rolespec_validate: false
  vars:
    # This node itself may be broken: perhaps it is changed for this reason.
    _elastickv_absent: ["{{ _elastickv_node_turns[0].id }}"]
    _elastickv_stable_seconds: "{{ elastickv_gate_stable_seconds if _elastickv_status.problems else 0 }}"
  # start.yml has just waited for a new cluster.
  when: not __elastickv_node_cluster_is_new | default(false)
  run_once: true

- name: Change one node
  ansible.builtin.include_tasks: turn.yml
  vars:
    # The operator's tasks and a restart of Docker affect the whole machine. A new container does not.
    __elastickv_node_affects_neighbors: >-
      {{ _elastickv_shares_machines
      and (__elastickv_node_work == 'maintain_one.yml' or hostvars[__elastickv_node_turn.host]._elastickv_node_restarts_docker) }}
  loop: "{{ _elastickv_node_turns }}"
  loop_control:
    loop_var: __elastickv_node_turn
    index_var: __elastickv_node_done
    label: "{{ __elastickv_node_turn.host }}"
