---
- name: Maintain machines that have two clusters
  vars:
    molecule_tasks: elastickv_maintain_tasks={{ molecule_project }}/molecule/clusters/tasks/stop_all_nodes.yml
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Stop a node of the cluster jobs
      ansible.builtin.command:
        argv: [docker, stop, elastickv-jobs]
      changed_when: true
      when: inventory_hostname == 'n3'

    - name: Try to maintain another machine with the inventory of the first cluster, which is healthy
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-maintenance-without-the-quorum-of-another-cluster
        molecule_arguments: [--limit, n1, -e, "{{ molecule_tasks }} elastickv_gate_seconds=15", "{{ molecule_playbooks }}/maintain.yml"]
        molecule_expected_messages: ["the cluster of the container elastickv-jobs needs this machine. Without n1 only 1 of its 3 voters"]

    - name: Start the node again
      ansible.builtin.command:
        argv: [docker, start, elastickv-jobs]
      changed_when: true
      when: inventory_hostname == 'n3'

    - name: Maintain the machines with the inventory of the cluster jobs
      ansible.builtin.include_tasks: tasks/beside.yml
      vars:
        molecule_drill: machines-maintained
        molecule_change: both nodes stopped on each machine
        molecule_jobs_arguments: [-e, "{{ molecule_tasks }}", "{{ molecule_playbooks }}/maintain.yml"]
        molecule_restarts_nodes: true

    - name: Check that the tasks have run on each machine
      ansible.builtin.stat:
        path: /run/maintained
      register: molecule_maintained
      failed_when: not molecule_maintained.stat.exists

    - name: Check the leaders
      ansible.builtin.include_tasks: tasks/leaders.yml

    - name: Give Docker a new option with the inventory of the cluster jobs
      ansible.builtin.include_tasks: tasks/beside.yml
      vars:
        molecule_drill: docker-restarted-for-the-second-cluster
        molecule_change: Docker restarted on each machine
        molecule_jobs_arguments:
          [-e, "{{ {'elastickv_docker_engine_options': {'labels': ['for=jobs']}} | to_json }}", "{{ molecule_playbooks }}/site.yml"]
        molecule_restarts_nodes: true

    - name: Check that Docker has the option
      community.docker.docker_host_info:
      register: molecule_engine
      failed_when: molecule_engine.host_info.Labels != ['for=jobs']

    - name: Check the leaders
      ansible.builtin.include_tasks: tasks/leaders.yml
