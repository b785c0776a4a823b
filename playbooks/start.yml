---
# Starts the existing containers of the whole cluster, or with --limit of some nodes. playbooks/site.yml creates them.
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Start of nodes}

- name: Start nodes
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_exclusive: true
    __elastickv_voter_ids: "{{ _elastickv_voters | map(attribute='id') | list }}"
    __elastickv_started: "{{ _elastickv_chosen | map(attribute='id') | intersect(__elastickv_voter_ids) }}"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Start the containers
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: resume
        rolespec_validate: false

    - name: Get the status of the cluster
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: status
        rolespec_validate: false
      when: __elastickv_started | length < _elastickv_quorum | int
      run_once: true

    # With --limit, the other nodes may be stopped as long as there is a quorum.
    - name: Wait until the cluster is healthy
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
        rolespec_validate: false
      when: >-
        __elastickv_started | length >= _elastickv_quorum | int
        or __elastickv_started | union(_elastickv_status.answering) | intersect(__elastickv_voter_ids) | length >= _elastickv_quorum | int
      run_once: true

    - name: Spread the leaders of the clusters over the machines
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: spread
      when: _elastickv_shares_machines

- name: Show the status
  ansible.builtin.import_playbook: status.yml

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
