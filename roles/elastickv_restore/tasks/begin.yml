---
- name: Start the node that has the data
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: begin
  vars:
    _elastickv_node_tls: "{{ _elastickv_tls_mode }}"

- name: Wait until the node serves the restored data
  elastickv.cluster.elastickv_info:
    container: "{{ elastickv_container_name }}"
    nodes: "{{ {elastickv_id: _elastickv_node.raft} }}"
    wait: "{{ _elastickv_gate_seconds }}"
    patient: "{{ _elastickv_patient }}"
    stable: 0
  register: __elastickv_restore_started

- name: Report why the node does not start
  ansible.builtin.fail:
    msg: "The node does not start: {{ __elastickv_restore_started.why }}. Remove the cause, and run the same command again"
  when: __elastickv_restore_started.why is defined

- name: Tell a rehearsed cluster that it has no archive
  ansible.builtin.command:
    argv: [docker, exec, "{{ elastickv_container_name }}", /app, archive, --forget]
  changed_when: true
  when: elastickv_restore_rehearsal | bool

- name: Write the marker with the ID of the new cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: mark
  vars:
    _elastickv_node_cluster_id: "{{ _elastickv_restore_record.cluster_id }}"
