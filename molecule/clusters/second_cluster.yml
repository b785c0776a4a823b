---
- name: Give the first cluster backups
  ansible.builtin.import_playbook: ../../playbooks/backup.yml

- name: Add a second cluster to the machines
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Write values of every type
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml

    - name: Create the cluster jobs, with the release before this one, TLS, backups, an archive, an endpoint and monitoring
      ansible.builtin.include_tasks: tasks/beside.yml
      vars:
        molecule_drill: second-cluster-created
        molecule_change: cluster jobs created
        molecule_jobs_arguments: ["{{ molecule_playbooks }}/site.yml", "{{ molecule_playbooks }}/monitoring.yml"]

    - name: Check the leaders
      ansible.builtin.include_tasks: tasks/leaders.yml

    - name: Check that one Prometheus monitors both clusters
      ansible.builtin.include_tasks: tasks/targets.yml
      vars:
        molecule_monitored: [elastickv, elastickv, elastickv, jobs, jobs, jobs]

    - name: Check that the alerts of each cluster go to its own receiver
      ansible.builtin.command:
        argv: [amtool, config, routes, test, --config.file=/etc/prometheus/alertmanager.yml, "--verify.receivers={{ item.1 }}", "cluster={{ item.0 }}"]
      loop: [[elastickv, operators], [jobs, operators-jobs]]
      changed_when: false
      when: inventory_hostname == 'n1'
