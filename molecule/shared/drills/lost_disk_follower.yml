---
- name: Remove the data of a follower
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: lost-disk-follower
    molecule_alert: ElastickvNodeNotReady
    molecule_chosen: "{{ [(groups['elastickv'] | difference([molecule_before.leader, groups['elastickv'] | first])) | last] }}"
    molecule_fault: disk
    molecule_fault_text: "{{ molecule_targets | join(', ') }} lost its disk"
    molecule_repair_text: replaced with the role elastickv_members
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
