---
- name: Let the machine of the leader fall silent
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: lose-one
    molecule_alert: ElastickvNodeDown
    molecule_chosen: "{{ [molecule_before.leader] }}"
    molecule_fault: silence
    molecule_fault_text: "{{ molecule_targets | join(', ') }} fell silent"
    molecule_repair_text: machine answers again
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
