---
# Applies the passwords and access keys of the inventory to all nodes, without a restart, and checks them on every node.
# docs/credentials.md describes how to change them while clients are connected.
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Change of passwords and access keys}

- name: Change passwords and access keys
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv_preflight
      vars:
        # The inventory is enough. A machine that is down can be excluded.
        elastickv_preflight_hosts: false
  tasks:
    - name: Apply the passwords and access keys of the inventory
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: rotate

- name: Show the status
  ansible.builtin.import_playbook: status.yml

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
