---
# From 5 nodes to 4 and back. Then the machine of the node that has created the cluster is destroyed, and the cluster grows
# from the remaining 4 nodes to 7, shrinks to 3, and has 5 again.
- name: Change the members of the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_scale: "{{ molecule_project }}/playbooks/scale.yml"
    molecule_seven: "{{ molecule_project }}/molecule/day2/inventories/seven_nodes.yml"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Write values of every type, unless an earlier step has
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml

    - name: Remove a node
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: five-to-four
        molecule_change: n5 removed
        molecule_arguments: [-e, elastickv_remove=n5, "{{ molecule_scale }}"]

    - name: Add the node again
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: four-to-five
        molecule_change: n5 added
        molecule_arguments: ["{{ molecule_scale }}"]

    - name: Destroy the machine of the node that has created the cluster, while it is the leader
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: leader-destroyed
        molecule_change: machine of the leader n1 destroyed
        # The limits are for the clients of n1 itself. Those of the other nodes only wait for an election.
        molecule_survivors: [n2, n3, n4, n5]
        molecule_limits:
          elastickv_proof_max_failed: 50
          elastickv_proof_max_unknown: 50
          elastickv_proof_max_write_seconds: 10
          elastickv_proof_max_read_seconds: 10
        molecule_arguments: [-e, "{{ molecule_limits | to_json }}", --limit, "elastickv:!n1", "{{ molecule_project }}/molecule/day2/destroy_leader.yml"]
        molecule_absent: [n1]

    - name: Remove the node of the dead machine
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: dead-founder-removed
        molecule_change: dead n1 removed
        molecule_arguments: [-e, elastickv_remove=n1, "{{ molecule_scale }}"]

    - name: Create a new machine
      ansible.builtin.include_tasks: ../shared/tasks/machines.yml
      args:
        apply: {delegate_to: localhost, become: false, run_once: true}
      vars:
        molecule_machines: [n1]

    - name: Wait until the machine is ready
      ansible.builtin.include_tasks: ../shared/tasks/ready.yml

    - name: Add three nodes, one of them on the new machine
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: four-to-seven
        molecule_change: n1, n6 and n7 added
        molecule_arguments: [-i, "{{ molecule_seven }}", "{{ molecule_scale }}"]

    - name: Remove four nodes
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: seven-to-three
        molecule_change: n4, n5, n6 and n7 removed
        molecule_arguments: [-i, "{{ molecule_seven }}", -e, "elastickv_remove=n4,n5,n6,n7", "{{ molecule_scale }}"]

    - name: Add two nodes
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: three-to-five
        molecule_change: n4 and n5 added
        molecule_arguments: ["{{ molecule_scale }}"]
