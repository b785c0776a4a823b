---
# Makes a backup now, as docs/backups.md describes. With -e elastickv_proof=true, clients notice every interruption.
- name: Start the proof
  ansible.builtin.import_playbook: ../../playbooks/proof_start.yml
  vars: {elastickv_proof_title: Backup}

- name: Make a backup
  hosts: elastickv
  gather_facts: false
  tasks:
    - name: Make a backup
      ansible.builtin.command:
        argv: [systemctl, start, elastickv-backup-create]
      changed_when: true
      run_once: true

- name: Finish the proof
  ansible.builtin.import_playbook: ../../playbooks/proof_finish.yml
