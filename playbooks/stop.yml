---
# Stops the whole cluster, or with --limit some of its nodes: first the followers, then the leader.
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Stop of nodes}

- name: Stop nodes
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_exclusive: true
    _elastickv_gathered: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Gather the facts of the hosts
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gather
        rolespec_validate: false

    - name: Check that the remaining nodes keep their quorum
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: keep_quorum
        rolespec_validate: false
      vars:
        _elastickv_seen: "{{ _elastickv_facts }}"
      run_once: true

    - name: Stop the containers
      tags: [containers]
      block:
        - name: Stop the followers
          ansible.builtin.include_role:
            name: elastickv.cluster.elastickv_node
            tasks_from: stop
            rolespec_validate: false
          when: elastickv_id != _elastickv_status.leader

        - name: Stop the leader
          ansible.builtin.include_role:
            name: elastickv.cluster.elastickv_node
            tasks_from: stop
            rolespec_validate: false
          when: elastickv_id == _elastickv_status.leader

    - name: Stop the nodes that are processes
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: process_stop
        rolespec_validate: false
      tags: [processes, never]

    - name: Show the status of the remaining nodes
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_report
      when: _elastickv_excluded | length > 0

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
