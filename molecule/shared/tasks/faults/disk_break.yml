---
# Removes the data of one node. If it is the first node, it is started with the bootstrap flags, because people who follow
# the guide never remove them. Even then, it must not create a second cluster.
- name: Store the host that loses its data
  ansible.builtin.set_fact:
    molecule_disk_host: "{{ molecule_targets | first }}"
  run_once: true

- name: Stop the container
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: "{{ 'absent' if inventory_hostname == groups['elastickv'] | first else 'stopped' }}"
    comparisons: {"*": ignore}
  when: inventory_hostname == molecule_disk_host

- name: Remove the data
  ansible.builtin.command:
    argv: [find, "{{ elastickv_data_path }}", -mindepth, "1", -delete]
  changed_when: true
  when: inventory_hostname == molecule_disk_host

- name: Start the first node with the bootstrap flags
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: begin
  vars:
    _elastickv_node_bootstrap: true
  when: inventory_hostname == molecule_disk_host and inventory_hostname == groups['elastickv'] | first

- name: Start the existing container of any other node
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: started
    comparisons: {"*": ignore}
  when: inventory_hostname == molecule_disk_host and inventory_hostname != groups['elastickv'] | first

- name: Wait until the node accepts connections
  ansible.builtin.wait_for:
    host: "{{ hostvars[molecule_disk_host].ansible_host }}"
    port: "{{ elastickv_raft_port }}"
    timeout: 30
  delegate_to: localhost
  become: false
  run_once: true

- name: Wait, so that a second cluster would have time to form
  ansible.builtin.pause:
    seconds: 3
  run_once: true

- name: Get the status of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status

- name: Check that there is only one cluster, and that the node without data reports a problem
  vars:
    molecule_node: "{{ _elastickv_status.nodes | selectattr('id', 'equalto', molecule_disk_host) | first }}"
  ansible.builtin.assert:
    that:
      - _elastickv_status.cluster_ids == [molecule_before.cluster_id]
      - _elastickv_status.leader not in ['', molecule_disk_host]
      - molecule_node.reachable
      - molecule_node.state != 'leader'
      - molecule_node.problem | length > 0
    fail_msg: "{{ _elastickv_status | to_json }}"
    quiet: true
  run_once: true

- name: Determine the state of all nodes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: observe

- name: Check that the playbooks refuse to start the node and recommend to replace it
  ansible.builtin.assert:
    that:
      - not _elastickv_decision.proceed
      - _elastickv_decision.verdict == 'PARTIAL'
      - _elastickv_decision.refusals | length == 1
      - "_elastickv_decision.refusals | first is match(molecule_disk_host ~ ': has lost the data of cluster')"
      - _elastickv_decision.refusals | first is search('cluster.scale -e elastickv_replace=' ~ molecule_disk_host)
    fail_msg: "{{ _elastickv_decision | to_json }}"
    quiet: true
  run_once: true
