---
- name: Try inventories that would harm another cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    # A stopped node listens on no port.
    - name: Stop the node of the cluster jobs on one machine
      ansible.builtin.command:
        argv: [docker, stop, elastickv-jobs]
      changed_when: true
      when: inventory_hostname == 'n3'

    - name: Try a third cluster with a port of each of the others, a path inside that of another cluster, and too much memory
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-ports-paths-or-memory-of-another-cluster
        molecule_third:
          elastickv_cluster_name: " Shop "
          elastickv_raft_port: 50251
          elastickv_redis_port: 6479
          elastickv_dynamo_port: 8200
          elastickv_data_path: /var/lib/elastickv/shop
          elastickv_node_memory: 4t
        molecule_arguments: [-e, "{{ molecule_third | to_json }}", "{{ molecule_playbooks }}/site.yml"]
        molecule_expected_messages:
          - "n1, n2: port 6479 is the Redis port of the cluster jobs (container elastickv-jobs)"
          - "n3: port 6479 is the Redis port of the cluster jobs (stopped container elastickv-jobs)"
          - port 9090 is the metrics port of the cluster without a name (container elastickv)
          - /var/lib/elastickv/shop is inside /var/lib/elastickv, the data directory of the cluster without a name
          - 4194304 MiB for this cluster, 1024 MiB for the cluster without a name

    - name: Start the node again
      ansible.builtin.command:
        argv: [docker, start, elastickv-jobs]
      changed_when: true
      when: inventory_hostname == 'n3'

    - name: Try an inventory with other ports, but without a name
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-second-cluster-without-a-name
        molecule_arguments:
          [-e, elastickv_raft_port=50251 elastickv_redis_port=6579 elastickv_dynamo_port=8200, "{{ molecule_playbooks }}/site.yml"]
        molecule_expected_messages: [give that cluster its own elastickv_cluster_name]

    - name: Try to remove the containers of the first cluster with the inventory of another one
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-cleanup-of-another-cluster
        molecule_arguments: [-e, elastickv_cluster_name=shop elastickv_container_name=elastickv, "{{ molecule_playbooks }}/cleanup.yml"]
        molecule_expected_messages: [elastickv_container_name elastickv belongs to the cluster without a name]
