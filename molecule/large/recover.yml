---
- name: Lose all disks but the leader's, and recover the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Let the survivor lead, so that it has every acknowledged write
      ansible.builtin.command:
        argv: [docker, exec, "{{ elastickv_container_name }}", /app, leader, --to, n1]
      changed_when: true
      run_once: true

    - name: Lose the other disks
      ansible.builtin.include_tasks: tasks/lose_disk.yml
      when: inventory_hostname != 'n1'

    - name: Recover the cluster
      when: inventory_hostname == 'n1'
      block:
        - name: Look at what is left
          ansible.builtin.include_tasks: ../shared/tasks/run.yml
          vars:
            molecule_arguments: [recover.yml]
            molecule_expected: [No data was changed, can begin with the node on n1]
            molecule_fails: true

        - name: Store the option that the playbook has shown
          ansible.builtin.set_fact:
            molecule_shown: "{{ (molecule_playbook_run.stdout ~ molecule_playbook_run.stderr) | regex_search('elastickv_restore_cluster_id=[0-9a-f]+') }}"

        - name: Continue with it
          ansible.builtin.include_tasks: ../shared/tasks/run.yml
          vars:
            molecule_arguments: [recover.yml, -e, "{{ molecule_shown }}"]
            molecule_expected: [from the node on n1]

    - name: Check the data, and write the result
      ansible.builtin.include_tasks: ../shared/tasks/record.yml
      vars:
        molecule_drill: recovery
        molecule_attempt: two of three disks are lost; recover.yml
        molecule_verdict: all nodes have the same data
