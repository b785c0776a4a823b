---
# The last play of every playbook that changes a running cluster. It only runs with -e elastickv_proof=true.
- name: Check what the clients noticed
  hosts: "{{ 'elastickv' if elastickv_proof | default(false) | bool else 'elastickv:!all' }}"
  gather_facts: false
  any_errors_fatal: true
  tags: [always]
  tasks:
    - name: Check the results of the clients
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_proof
        tasks_from: finish
      when: _elastickv_proof_on | default('') | length > 0
      run_once: true
