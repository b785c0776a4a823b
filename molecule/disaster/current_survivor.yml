---
- name: Lose all machines but the leader's
  hosts: localhost
  gather_facts: false
  vars:
    molecule_witness: old-1
    molecule_machines: [mid-2, mid-3, old-1]
  tasks:
    - name: Let the survivor lead, so that it has every acknowledged write
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-old-1", docker, exec, elastickv, /app, leader, --to, old-1]
      changed_when: true

    - name: Destroy the others
      ansible.builtin.include_tasks: tasks/lose.yml
      vars:
        molecule_written_to: old-1
        molecule_lost: [old-2, old-3]
        molecule_end: [rm, --force, --volumes]

    - name: Enter new machines, which the firewall of the survivor does not know
      ansible.builtin.include_tasks: tasks/controller.yml

    - name: Recover the cluster
      ansible.builtin.include_tasks: tasks/recover.yml
      vars:
        molecule_options: []
        molecule_source: the node on old-1

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: one-current-survivor
        molecule_attempt: two of three machines are destroyed; recover.yml with two new ones
        molecule_witness: mid-2
        molecule_seconds: 0
