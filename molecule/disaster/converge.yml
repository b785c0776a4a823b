---
- name: Deploy a cluster with backups and an archive in object storage
  hosts: localhost
  gather_facts: false
  vars:
    molecule_machines: [old-1, old-2, old-3]
  tasks:
    - name: Write the inventory
      ansible.builtin.include_tasks: tasks/controller.yml

    - name: Deploy the cluster
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [site]

    - name: Issue a certificate for the clients
      ansible.builtin.include_tasks: tasks/certificate.yml

    - name: Write values of every type
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml
      vars:
        molecule_witness: old-1

    - name: Make the first backup
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [backup]
