---
- name: Remove the data of the node that created the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_drill: lost-disk-first
    molecule_alert: ElastickvNodeNotReady
    molecule_chosen: ["{{ groups['elastickv'] | first }}"]
    molecule_fault: disk
    molecule_fault_text: "{{ molecule_targets | join(', ') }} lost its disk"
    molecule_repair_text: replaced with the role elastickv_members
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run the drill
      ansible.builtin.include_tasks: ../tasks/drill.yml
