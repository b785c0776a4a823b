---
- name: Check that the remaining members keep a quorum
  elastickv.cluster.elastickv_member:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    id: "{{ __elastickv_members_turn }}"
    state: absent
  check_mode: true
  changed_when: false
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true

- name: Transfer the leadership to another node
  elastickv.cluster.elastickv_leader:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    away_from: "{{ __elastickv_members_turn }}"
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true
  when: __elastickv_members_turn in _elastickv_addresses

# A node that stops in order sends its clients to the others. After its removal, it would refuse their requests.
- name: Stop the node and remove its container
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: absent
    stop_timeout: "{{ _elastickv_stop_seconds }}"
  # The machine may be dead.
  ignore_unreachable: true
  any_errors_fatal: false
  when: elastickv_id == __elastickv_members_turn

- name: Remove the member
  elastickv.cluster.elastickv_member:
    program: "{{ _elastickv_asked.program }}"
    nodes: "{{ _elastickv_addresses }}"
    id: "{{ __elastickv_members_turn }}"
    state: absent
  delegate_to: "{{ _elastickv_asked.host }}"
  run_once: true
