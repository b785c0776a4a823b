---
# Runs your own tasks on one machine after the other, for example updates and a reboot, while clients use the cluster.
# Before each machine, the other nodes must be healthy, and the leadership is transferred to another node.
#   ansible-playbook elastickv.cluster.maintain -e elastickv_maintain_tasks=$PWD/patch.yml
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Maintenance of the machines}

- name: Maintain the machines
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  # After a failure, a handler of the operator would run outside of its machine's turn.
  force_handlers: false
  vars:
    _elastickv_exclusive: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Check the secrets
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv
        tasks_from: secrets

    - name: Run the tasks on one machine after the other
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: maintain

- name: Show the status
  ansible.builtin.import_playbook: status.yml

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
