---
- name: Stop the leader
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: lose-one
    molecule_alert: ElastickvNodeDown
    molecule_chosen: "{{ [molecule_before.leader] }}"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
