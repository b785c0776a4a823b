---
# Returns the space of deleted data to the file systems, on one node after the other, while clients use the cluster.
# --limit chooses the nodes, and --check shows how much they would return. See docs/sizing.md#give-space-back.
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Defragmentation}

- name: Return the space of deleted data
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_exclusive: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Defragment one node after the other
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: defrag

- name: Show the status
  ansible.builtin.import_playbook: status.yml

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
