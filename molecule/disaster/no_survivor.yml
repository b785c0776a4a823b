---
- name: Lose all machines and the controller's directory
  hosts: localhost
  gather_facts: false
  vars:
    molecule_witness: mid-2
    molecule_machines: "{{ groups['elastickv'] }}"
  tasks:
    - name: Wait until the new cluster has an archive
      ansible.builtin.include_tasks: tasks/archived.yml

    - name: Destroy the machines
      ansible.builtin.include_tasks: tasks/lose.yml
      vars:
        molecule_written_to: mid-2
        molecule_lost: [old-1, mid-2, mid-3]
        molecule_end: [rm, --force, --volumes]

    - name: Destroy the directory of the controller, with the authority
      ansible.builtin.file:
        path: "{{ molecule_controller }}"
        state: absent

    - name: Write an inventory with new machines
      ansible.builtin.include_tasks: tasks/controller.yml

    - name: Recover the cluster
      ansible.builtin.include_tasks: tasks/recover.yml
      vars:
        molecule_options: []
        molecule_source: the archive

    - name: Issue a certificate of the new authority for the clients
      ansible.builtin.include_tasks: tasks/certificate.yml

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: all-machines-destroyed
        molecule_attempt: all machines and the controller's directory are destroyed; recover.yml on five new ones
        molecule_witness: n5
        molecule_seconds: 5

    - name: Check that the new cluster has an archive again
      ansible.builtin.include_tasks: tasks/archived.yml
      vars:
        molecule_witness: n5
