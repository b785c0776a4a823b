---
- name: Stop the leader and one follower
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: lose-two
    molecule_alert: ElastickvQuorumAtRisk
    molecule_chosen: "{{ [molecule_before.leader, groups['elastickv'] | difference([molecule_before.leader]) | last] }}"
    # Five nodes tolerate this. Four do not, so writes must be refused.
    molecule_beyond_quorum: "{{ groups['elastickv'] | length < 5 }}"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
