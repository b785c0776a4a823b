---
- name: Get the status of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
  vars:
    _elastickv_avoid: "{{ _elastickv_members_leaving }}"
  run_once: true

- name: Check the format of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: format
    rolespec_validate: false
  run_once: true

- name: Check that there is a leader
  ansible.builtin.fail:
    msg: >-
      No member was removed. There is no leader, so members cannot be changed; first start the other nodes:
      {{ _elastickv_ansible }} elastickv.cluster.start
  when: not _elastickv_status.leader
  run_once: true

- name: Read who the members were before an earlier run
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  vars:
    _elastickv_optional: true
  when: _elastickv_members_leaving is not subset(_elastickv_members_present)

- name: Check that the named nodes are members, or were until then
  ansible.builtin.fail:
    msg: >-
      No member was removed. elastickv_remove contains {{ _elastickv_members_leaving | difference(_elastickv_members_present) | join(', ') }},
      but the members are {{ _elastickv_members_present | join(', ') }}. If it was removed already, omit elastickv_remove
  when: _elastickv_members_leaving is not subset(_elastickv_members_before)
  run_once: true

# So the same command can continue after an interruption, and a mistyped name is still refused.
- name: Note who the members were
  elastickv.cluster.elastickv_files:
    files: [{path: "{{ _elastickv_former_members_file }}", content: "{{ _elastickv_members_before | join(' ') }}\n"}]
  ignore_unreachable: true
  when: elastickv_id in _elastickv_status.intact and elastickv_id in _elastickv_members_present and not ansible_check_mode

- name: Remove one member
  ansible.builtin.include_tasks: remove_one.yml
  loop: "{{ _elastickv_members_leaving | select('in', _elastickv_members_present) | list }}"
  loop_control:
    loop_var: __elastickv_members_turn

- name: Say what remains to be done
  vars:
    __elastickv_members_left: "{{ _elastickv_nodes | selectattr('id', 'in', _elastickv_members_leaving) | map(attribute='host') | join(',') }}"
    __elastickv_members_advice: >-
      Remove {{ __elastickv_members_left }} from the inventory, too. The data is still there; to delete it first:
      {{ _elastickv_ansible }} elastickv.cluster.cleanup --limit {{ __elastickv_members_left }} -e elastickv_cleanup_data=true
      -e elastickv_cleanup_cluster_id={{ _elastickv_status.cluster_id }}
  ansible.builtin.debug:
    msg: "{{ ['Removed from the cluster: ' ~ _elastickv_members_leaving | join(', ')] + ([__elastickv_members_advice] if __elastickv_members_left else []) }}"
  run_once: true
  when: not ansible_check_mode
