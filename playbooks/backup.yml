---
# Lets every machine of the cluster make and verify backups with restic. docs/backups.md describes the settings.
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Setup of backups}

- name: Set up backups
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_exclusive: true
  pre_tasks:
    - name: Check the variables
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv
        tasks_from: variables
  roles:
    - role: elastickv.cluster.elastickv_backup

- name: Show the status
  ansible.builtin.import_playbook: status.yml

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
