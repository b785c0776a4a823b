---
# Changes one node (__elastickv_node_turn) while the others serve the clients. `__elastickv_node_work` has the tasks.
- name: Check that the other nodes have a quorum
  vars:
    __elastickv_node_problem: "{{ _elastickv_status | elastickv.cluster._elastickv_without([__elastickv_node_turn.id]) }}"
  ansible.builtin.fail:
    msg: >-
      {{ __elastickv_node_turn.host }} was not changed. {{ __elastickv_node_problem }}; remove the missing nodes from the cluster
      (docs/members.md), or start them: {{ _elastickv_ansible }} elastickv.cluster.start
  # One or two voters never tolerate the loss of a node.
  when: __elastickv_node_problem | length > 0 and _elastickv_status.members | selectattr('suffrage', 'equalto', 'voter') | list | length > 2
  run_once: true

- name: Show which node is changed next
  ansible.builtin.debug:
    msg: "Changing {{ __elastickv_node_turn.host }} ({{ __elastickv_node_done + 1 }} of {{ _elastickv_node_turns | length }})"
  run_once: true

- name: Prepare the other clusters on the machine
  ansible.builtin.include_tasks: neighbors_leave.yml
  when: __elastickv_node_affects_neighbors

- name: Transfer the leadership to another node
  elastickv.cluster.elastickv_leader:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    away_from: "{{ __elastickv_node_turn.id }}"
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true
  when:
    - _elastickv_status.leader == __elastickv_node_turn.id and _elastickv_status.quorum > 1
    # A stopping leader also tries this by itself, which is enough for a cluster without clients.
    - not __elastickv_node_cluster_is_new | default(false)

- name: Change the node
  block:
    - name: Run the tasks for this node
      ansible.builtin.include_tasks: "{{ __elastickv_node_work }}"
      when: inventory_hostname == __elastickv_node_turn.host

    - name: Wait until the node has caught up
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
        rolespec_validate: false
      vars:
        _elastickv_avoid: ["{{ __elastickv_node_turn.id }}"]
  rescue:
    - name: Stop here
      vars:
        __elastickv_node_failed: ["{{ __elastickv_node_turn.host }}"]
        __elastickv_node_left: "{{ _elastickv_node_turns[__elastickv_node_done + 1 :] | map(attribute='host') | join(', ') }}"
        _elastickv_outcome: >-
          The change of {{ __elastickv_node_turn.host }} has failed, or the node is not healthy after it; not changed:
          {{ __elastickv_node_left or 'none' }}. To continue, remove the cause and run this playbook again.
          {{ 'To go back, restore the former settings in the inventory and run it again.' if __elastickv_node_work == 'update.yml' else '' }}
      ansible.builtin.include_tasks: failed.yml
