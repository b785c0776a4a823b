---
# Changes one node (_elastickv_node_turn) while the others serve the clients. `__elastickv_node_work` has the tasks.
- name: Wait until the other nodes are healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
  vars:
    # This node itself may be broken: perhaps it is changed for this reason.
    _elastickv_absent: "{{ _elastickv_excluded + [_elastickv_node_turn_id] }}"

- name: Check that the other nodes have a quorum
  vars:
    __elastickv_node_voters: "{{ __elastickv_gate.members | selectattr('suffrage', 'equalto', 'voter') | map(attribute='id') }}"
    __elastickv_node_others: "{{ __elastickv_node_voters | intersect(__elastickv_gate.intact) | difference([_elastickv_node_turn_id]) }}"
  ansible.builtin.assert:
    # One or two voters never tolerate the loss of a node.
    that: __elastickv_node_others | length >= __elastickv_gate.quorum or __elastickv_node_voters | length < 3
    quiet: true
    fail_msg: >-
      {{ _elastickv_node_turn }} was not changed, because without it only {{ __elastickv_node_others | length }} of
      {{ __elastickv_node_voters | length }} voters would answer, and {{ __elastickv_gate.quorum }} are needed; start the missing
      nodes first (playbooks/start.yml), or remove them from the cluster (playbooks/scale.yml)
  run_once: true

- name: Transfer the leadership to another node
  elastickv.cluster.elastickv_leader:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    away_from: "{{ _elastickv_node_turn_id }}"
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true
  when: __elastickv_gate.leader == _elastickv_node_turn_id

- name: Change the node
  block:
    - name: Run the tasks for this node
      ansible.builtin.include_tasks: "{{ __elastickv_node_work }}"
      when: inventory_hostname == _elastickv_node_turn

    - name: Wait until the node has caught up
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
  rescue:
    - name: Read the end of the node's log
      ansible.builtin.command:
        argv: [docker, logs, --tail, "5", "{{ elastickv_container_name }}"]
      register: __elastickv_node_log
      changed_when: false
      failed_when: false
      when: inventory_hostname == _elastickv_node_turn

    - name: Stop here and leave the other nodes alone
      vars:
        __elastickv_node_left: "{{ _elastickv_node_turns[_elastickv_node_turns.index(_elastickv_node_turn) + 1 :] }}"
        __elastickv_node_tail: "{{ hostvars[_elastickv_node_turn].__elastickv_node_log | default({}) }}"
      ansible.builtin.fail:
        msg: >-
          {{ ['The change of ' ~ _elastickv_node_turn ~ ' has failed, or the node is not healthy after it'
          ~ ('; not changed: ' ~ __elastickv_node_left | join(', ') if __elastickv_node_left else '')]
          + ['The end of its log:'] + __elastickv_node_tail.stdout_lines | default([]) + __elastickv_node_tail.stderr_lines | default([])
          + ['To continue, remove the cause and run this playbook again.']
          + (['To go back, restore the former settings in the inventory and run this playbook again.']
          if __elastickv_node_work == 'update.yml' else []) }}
      run_once: true
