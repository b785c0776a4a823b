---
- name: Suspend the machine of the leader
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: frozen-node
    molecule_alert: ElastickvNodeDown
    molecule_chosen: "{{ [molecule_before.leader] }}"
    molecule_fault: freeze
    molecule_fault_text: "{{ molecule_targets | join(', ') }} suspended"
    molecule_repair_text: machine resumed
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
