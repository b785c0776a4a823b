---
- name: Kill the leader's process
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: killed-container
    molecule_alert: ElastickvNodeRestarted
    molecule_chosen: "{{ [molecule_before.leader] }}"
    molecule_fault: kill
    molecule_fault_text: "{{ molecule_targets | join(', ') }} killed"
    molecule_repair_text: restarted by Docker
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
