---
- name: Prepare data of format 0 for their migration
  ansible.builtin.include_tasks: format_0.yml
  when: _elastickv_decision.migrate | length > 0

# The first nodes that start raise the format. After that, no container of the earlier release must be able to come back.
- name: Replace the containers of an earlier release, but do not start them yet
  vars:
    __elastickv_node_state: present
  ansible.builtin.import_tasks: container.yml
  any_errors_fatal: true
  when: inventory_hostname in _elastickv_node_starting and inventory_hostname in _elastickv_decision.renew

- name: Start the missing nodes
  vars:
    _elastickv_node_bootstrap: "{{ _elastickv_node_founder }}"
  ansible.builtin.import_tasks: container.yml
  when: inventory_hostname in _elastickv_node_starting

- name: Wait for the nodes
  block:
    - name: Add the learners to the new cluster
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_members
        tasks_from: first_learners
      when: _elastickv_learners | length > 0

    - name: Wait until the cluster is healthy
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
        rolespec_validate: false
      vars:
        # A new cluster must be stable after the restart of its founder, which comes next.
        _elastickv_stable_seconds: "{{ 0 if _elastickv_decision.bootstrap else elastickv_gate_stable_seconds }}"
        __elastickv_node_started: "{{ _elastickv_nodes | selectattr('host', 'in', _elastickv_decision.start) | map(attribute='id') | list }}"
        # Nodes that were already broken may be repaired by the new settings, which are applied next.
        _elastickv_absent: "{{ _elastickv_status | elastickv.cluster._elastickv_broken | difference(__elastickv_node_started) }}"
  rescue:
    - name: Stop here
      vars:
        __elastickv_node_failed: "{{ _elastickv_decision.start }}"
        _elastickv_outcome: The cluster is not healthy after the start of its nodes. To continue, remove the cause and run this playbook again
      ansible.builtin.include_tasks: failed.yml
