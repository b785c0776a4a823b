---
# The first play of every playbook that changes a running cluster. It only runs with -e elastickv_proof=true.
- name: Check the inventory
  ansible.builtin.import_playbook: parts/group.yml

- name: Start clients that notice every interruption
  hosts: "{{ 'elastickv' if elastickv_proof | default(false) | bool else 'elastickv:!all' }}"
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  tags: [always]
  tasks:
    - name: Start the clients
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_proof
      # A playbook that imports another one has started them already.
      when: not ansible_check_mode and not _elastickv_proof_on | default('')
      run_once: true
