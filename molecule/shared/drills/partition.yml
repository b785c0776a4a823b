---
- name: Separate the leader and one follower from the other nodes
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: partition
    molecule_alert: ElastickvQuorumAtRisk
    molecule_chosen: "{{ [molecule_before.leader, groups['elastickv'] | difference([molecule_before.leader]) | first] }}"
    molecule_fault: partition
    molecule_fault_text: "{{ molecule_targets | join(', ') }} separated from the other nodes"
    molecule_repair_text: network repaired
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
