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

    - name: Run site.yml by mistake
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [site]
        molecule_expected: [the archive has data of cluster, the repository has data of cluster, elastickv.cluster.recover, No cluster was created]
        molecule_fails: true

    - name: Check that it has not set up a machine, nor created a CA
      ansible.builtin.assert:
        that:
          - "'Docker' not in molecule_playbook_run.stdout"
          - molecule_authority is not exists

    - name: Note a time before the theft
      ansible.builtin.set_fact:
        molecule_before: "{{ now(true, '%Y-%m-%dT%H:%M:%SZ') }}"

    - name: Let this second pass
      ansible.builtin.wait_for:
        timeout: 2

    - name: Delete everything in the bucket with the keys of a node
      ansible.builtin.command:
        argv: "{{ molecule_bucket + ['empty'] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_keys_of_the_writer }}"
      changed_when: true

    - name: Check that site.yml still refuses, and names the way back
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [site]
        molecule_expected: [the archive was deleted at, elastickv_restore_as_of]
        molecule_fails: true

    - name: Recover the cluster
      ansible.builtin.include_tasks: tasks/recover.yml
      vars:
        molecule_options: [-e, "elastickv_restore_as_of={{ molecule_before }}"]
        molecule_source: the archive

    - name: Issue a certificate of the new authority for the clients
      ansible.builtin.include_tasks: tasks/certificate.yml

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: all-machines-destroyed
        molecule_attempt: all machines, the controller's directory and the objects in the bucket are destroyed; recover.yml on five new ones
        molecule_witness: n5
        molecule_seconds: 5

    - name: Check that the new cluster has an archive again
      ansible.builtin.include_tasks: tasks/archived.yml
      vars:
        molecule_witness: n5
