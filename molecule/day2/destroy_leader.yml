---
# Makes n1 the leader, and destroys its machine. With -e elastickv_proof=true, clients measure the interruption.
- name: Start the proof
  ansible.builtin.import_playbook: ../../playbooks/proof_start.yml
  vars: {elastickv_proof_title: Loss of the leader's machine}

- name: Destroy the machine of the leader
  hosts: n2
  gather_facts: false
  tasks:
    - name: Make n1 the leader
      ansible.builtin.command:
        argv: [docker, exec, elastickv, /app, leader, --to, n1]
      changed_when: true

    # The network goes first, because a machine that is destroyed does not close its connections.
    - name: Destroy the machine with its disk
      ansible.builtin.command:
        argv: "{{ item }}"
      loop:
        - [docker, network, disconnect, "{{ molecule_prefix }}", "{{ molecule_prefix }}-n1"]
        - [docker, rm, --force, --volumes, "{{ molecule_prefix }}-n1"]
        - [docker, volume, rm, "{{ molecule_prefix }}-n1"]
      changed_when: true
      delegate_to: localhost
      become: false

    - name: Wait until the other nodes have a leader
      ansible.builtin.command:
        argv: [docker, exec, elastickv, /app, status, --wait, 60s, --absent, n1]
      changed_when: false

- name: Finish the proof
  ansible.builtin.import_playbook: ../../playbooks/proof_finish.yml
