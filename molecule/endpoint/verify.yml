---
- name: Verify the cluster with its new member, and the endpoints
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run verify.yml
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_members: replaced
        molecule_arguments: [verify.yml]

- name: Check that all drills have run, and show their results
  ansible.builtin.import_playbook: ../shared/results.yml
