---
- name: Kill all machines at the same time
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: power-cut
    molecule_alert: ElastickvNoLeader
    molecule_chosen: "{{ groups['elastickv'] }}"
    molecule_beyond_quorum: true
    molecule_fault: power
    molecule_fault_text: power cut of all machines
    molecule_repair_text: machines started
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
