---
- name: Get the status of the cluster
  ansible.builtin.include_tasks: status.yml

- name: Check that the remaining nodes keep their quorum
  vars:
    __elastickv_chosen: "{{ _elastickv_nodes | selectattr('host', 'in', ansible_play_hosts_all) | map(attribute='id') }}"
    __elastickv_voters: "{{ _elastickv_status.members | selectattr('suffrage', 'equalto', 'voter') | map(attribute='id') }}"
    __elastickv_left: "{{ __elastickv_voters | intersect(_elastickv_status.intact) | difference(__elastickv_chosen) }}"
  ansible.builtin.assert:
    that: >-
      __elastickv_chosen | length == groups['elastickv'] | length
      or _elastickv_status.intact | intersect(__elastickv_chosen) | length == 0
      or __elastickv_left | length >= _elastickv_status.quorum
    quiet: true
    fail_msg: >-
      Nothing was stopped. Without {{ __elastickv_chosen | join(', ') }} only {{ __elastickv_left | length }}
      of {{ __elastickv_voters | length }} voters would answer, and {{ _elastickv_status.quorum }} are needed;
      start the missing ones first (playbooks/start.yml), or omit --limit to stop the whole cluster
  run_once: true
