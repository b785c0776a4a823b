---
# Makes the cluster match the inventory while clients use it. Adds the hosts that are not members yet:
#   ansible-playbook elastickv.cluster.scale
# The same command promotes and demotes the members whose elastickv_learner has changed.
# Replaces nodes that have lost their data, for example because their machines are new:
#   ansible-playbook elastickv.cluster.scale -e elastickv_replace=n1
# Removes members, also if their machines are dead. If the inventory has new hosts instead of them, these are added:
#   ansible-playbook elastickv.cluster.scale -e elastickv_remove=n5
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Change of the members}

- name: Remove members
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_exclusive: true
  tasks:
    - name: Forget the decision of an earlier run
      ansible.builtin.set_fact:
        _elastickv_only_removed: false
      run_once: true

    - name: Remove the named members
      when: elastickv_remove | default([]) | elastickv.cluster._elastickv_names | length > 0
      block:
        - name: Remove the named members
          ansible.builtin.include_role:
            name: elastickv.cluster.elastickv_members
            tasks_from: remove
            public: true

        # A removed member that is still in the inventory must not be added again.
        - name: Decide that no node is added, promoted or demoted
          ansible.builtin.set_fact:
            _elastickv_only_removed: true
          run_once: true
          when: >-
            ansible_check_mode or _elastickv_addresses | list | intersect(_elastickv_members_leaving) | length > 0
            or (_elastickv_chosen | map(attribute='id') | list is subset(_elastickv_members_before)
            and _elastickv_status | elastickv.cluster.elastickv_learner_ids | difference(_elastickv_members_leaving) | sort == _elastickv_learners | sort)

- name: Add and replace nodes
  ansible.builtin.import_playbook: site.yml
  vars:
    _elastickv_scale: true
    _elastickv_site_hosts: >-
      {{ 'elastickv:!all' if (hostvars | default({})).values() | map(attribute='_elastickv_only_removed', default=false) is any else 'elastickv' }}

- name: Show the status of the cluster
  hosts: >-
    {{ 'elastickv' if (hostvars | default({})).values() | map(attribute='_elastickv_only_removed', default=false) is any else 'elastickv:!all' }}
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  roles:
    - role: elastickv.cluster.elastickv_report
      vars:
        _elastickv_gone: "{{ elastickv_remove | elastickv.cluster._elastickv_names }}"

- name: Set up the endpoints
  ansible.builtin.import_playbook: parts/endpoint.yml
