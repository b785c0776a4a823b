---
# This comes first, because only a running node can say that it has lost data.
- name: Remove the former member with this ID
  elastickv.cluster.elastickv_member:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    id: "{{ item.id }}"
    state: absent
  loop: "{{ _elastickv_members_replaced }}"
  loop_control:
    label: "{{ item.host }}"
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true

- name: Stop the node that has lost its data
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: absent
  when: _elastickv_node in _elastickv_members_replaced

- name: Move the remaining data of the node aside
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_data_directory
    tasks_from: set_aside
  when: _elastickv_node in _elastickv_members_replaced

- name: Encrypt the directories before the node receives data
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_encryption
    tasks_from: run
  vars:
    _elastickv_encryption_step: convert
  when: _elastickv_encrypted and _elastickv_node in _elastickv_members_replaced
