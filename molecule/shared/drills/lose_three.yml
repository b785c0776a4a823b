---
- name: Stop the leader and two followers, so that writes must be refused
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: lose-three
    molecule_alert: ElastickvNoLeader
    molecule_chosen: "{{ [molecule_before.leader] + (groups['elastickv'] | difference([molecule_before.leader]))[-2:] }}"
    molecule_beyond_quorum: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
