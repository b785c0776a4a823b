---
- name: Decide which nodes to start
  vars:
    # The role elastickv_members has replaced the named nodes already.
    _elastickv_replace: "{{ elastickv_replace if ansible_check_mode else [] }}"
    # An engine that this play has started may have brought back containers. Without any, empty hosts stay empty under the lock.
    __elastickv_node_still_fresh: >-
      {{ _elastickv_decision.verdict == 'FRESH' and _elastickv_facts.values() | selectattr('container') | list | length == 0 }}
  ansible.builtin.include_tasks: preflight.yml
  when: >-
    not _elastickv_gathered
    or ((_elastickv_decision.start + _elastickv_decision.add + _elastickv_decision.replace) | length > 0 and not __elastickv_node_still_fresh)

- name: Check the flags
  ansible.builtin.import_tasks: check.yml

- name: Write the node's secrets
  ansible.builtin.import_tasks: configure.yml

- name: Start the missing nodes
  ansible.builtin.include_tasks: start.yml
  when: _elastickv_decision.start | length > 0 or _elastickv_status.problems | length > 0

- name: Write the marker
  vars:
    _elastickv_node_cluster_id: "{{ _elastickv_status.cluster_id or _elastickv_decision.cluster_id }}"
  ansible.builtin.import_tasks: mark.yml

- name: Replace containers with changed settings one at a time
  vars:
    _elastickv_node_tls: "{{ __elastickv_node_tls_step[inventory_hostname] }}"
  ansible.builtin.include_tasks: roll.yml
  loop: "{{ _elastickv_node_tls_steps }}"
  loop_control:
    loop_var: __elastickv_node_tls_step
    index_var: __elastickv_node_step
    label: "TLS: {{ __elastickv_node_tls_step.values() | unique | join(', ') }}"

- name: Apply changed passwords and access keys to the running nodes
  ansible.builtin.import_tasks: reload.yml
