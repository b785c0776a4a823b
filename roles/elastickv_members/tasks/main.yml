---
- name: Determine the state of all nodes if the preflight checks were skipped
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: observe
    rolespec_validate: false
  when: _elastickv_decision is not defined

- name: Check that the cluster loses no protection
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: protections
    rolespec_validate: false
  vars:
    _elastickv_guarded: node

- name: Show what would change
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }}: would be {{ 'replaced' if inventory_hostname in _elastickv_decision.replace else 'added to the cluster' }}"
  changed_when: true
  when: ansible_check_mode and inventory_hostname in _elastickv_members_hosts

- name: Show which nodes would be promoted or demoted
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }}: would become a {{ 'learner' if _elastickv_node.learner else 'voter' }}"
  changed_when: true
  when: ansible_check_mode and inventory_hostname in _elastickv_decision.promote + _elastickv_decision.demote

- name: Prepare machines that still have the data of a former cluster
  ansible.builtin.include_tasks: take_back.yml
  when: not ansible_check_mode and inventory_hostname in _elastickv_decision.take_back

- name: Copy the record of the last restore to the new machines
  vars:
    __elastickv_members_record: "{{ _elastickv_facts | elastickv.cluster._elastickv_inherited_record(_elastickv_decision.cluster_id) }}"
  elastickv.cluster.elastickv_files:
    files: [{path: "{{ _elastickv_restore_record_file }}", content: "{{ __elastickv_members_record | to_nice_json(indent=2) }}\n"}]
  when: inventory_hostname in _elastickv_members_hosts and not _elastickv_restore_step and __elastickv_members_record | length > 0

- name: Add or replace the nodes
  ansible.builtin.include_tasks: add.yml
  when: not ansible_check_mode and _elastickv_members_hosts | length > 0

- name: Promote and demote the members whose elastickv_learner has changed
  ansible.builtin.include_tasks: move.yml
  when: not ansible_check_mode and (_elastickv_decision.promote + _elastickv_decision.demote) | length > 0
