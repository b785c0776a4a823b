---
# Runs a playbook for the cluster jobs. With -e elastickv_proof=true, clients of the first cluster notice every interruption meanwhile.
#   molecule_for_jobs  arguments for ansible-playbook
- name: Start the proof
  ansible.builtin.import_playbook: ../../playbooks/proof_start.yml
  vars: {elastickv_proof_title: Change of another cluster}

- name: Change the other cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Run the playbook for the cluster jobs
      ansible.builtin.command:
        argv: "{{ molecule_run_jobs + molecule_for_jobs }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

- name: Finish the proof
  ansible.builtin.import_playbook: ../../playbooks/proof_finish.yml
