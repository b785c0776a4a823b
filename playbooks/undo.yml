---
# Brings keys, a database or a table of an earlier time back into the running cluster. --check is a dry run. See docs/undo.md:
#   ansible-playbook elastickv.cluster.undo -e 'elastickv_undo_to="2026-12-17 14:05:00"' -e elastickv_undo_database=3
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Undoing of a mistake}

- name: Undo a mistake
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  pre_tasks:
    - name: Check the secrets
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv
        tasks_from: secrets

    - name: Check the variables
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv
        tasks_from: variables
  roles:
    - role: elastickv.cluster.elastickv_undo

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
