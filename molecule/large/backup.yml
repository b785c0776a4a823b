---
- name: Set up backups and the archive
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Add the repository and the archive to the inventory
      ansible.builtin.copy:
        content: ""
        dest: "{{ molecule_build }}/backups-on"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Run backup.yml
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: backup
        molecule_change: backup.yml makes and verifies a backup, and starts the archive
        molecule_arguments: ["{{ molecule_playbooks }}/backup.yml"]
        molecule_only_reads: true

    - name: Check that the backup was verified
      ansible.builtin.assert:
        that: "'verified the backup' in molecule_playbook_run.stdout"
        quiet: true
      run_once: true
