---
- name: Start the node that has the data
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: begin
  vars:
    _elastickv_node_tls: "{{ _elastickv_tls_mode }}"

- name: Wait until it serves the data
  elastickv.cluster.elastickv_info:
    program: [docker, exec, "{{ elastickv_container_name }}", /app]
    nodes: "{{ {elastickv_id: _elastickv_node.raft} }}"
    wait: "{{ elastickv_gate_seconds }}"
    stable: 0
  register: __elastickv_restore_new

- name: Show the ID of the new cluster
  ansible.builtin.debug:
    msg: "The ID of the new cluster is {{ __elastickv_restore_new.cluster_id }}. Nodes with the data of the old cluster cannot join it."

- name: Write the marker with the ID of the new cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: mark
  vars:
    _elastickv_node_cluster_id: "{{ __elastickv_restore_new.cluster_id }}"
