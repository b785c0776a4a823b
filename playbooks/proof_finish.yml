---
# The last plays of every playbook that changes a running cluster. The first only runs with -e elastickv_proof=true.
- name: Check what the clients noticed
  hosts: "{{ 'elastickv' if elastickv_proof | default(false) | bool else 'elastickv:!all' }}"
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  tags: [always]
  tasks:
    - name: Check the results of the clients
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_proof
        tasks_from: finish
      when: _elastickv_proof_on | default('') | length > 0
      run_once: true

- name: Release the lock for playbooks
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  tags: [always]
  tasks:
    - name: Release the locks on the machine
      elastickv.cluster.elastickv_lock:
        state: released
      # The lock also ends by itself.
      ignore_unreachable: true
      when: not ansible_check_mode and inventory_hostname in ansible_play_hosts | elastickv.cluster._elastickv_one_per_machine(hostvars)
