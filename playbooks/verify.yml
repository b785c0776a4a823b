---
- name: Check the inventory
  ansible.builtin.import_playbook: parts/group.yml

- name: Verify that the cluster works
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  tasks:
    - name: Check the secrets
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv
        tasks_from: secrets
        rolespec_validate: false

    - name: Verify the encryption
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_encryption
        tasks_from: verify
      when: _elastickv_encrypted

    - name: Check that the cluster is healthy
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
        rolespec_validate: false
      run_once: true

    - name: Follow steps 5 and 6 of the guide
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_verify

- name: Verify the endpoints
  hosts: "{{ 'elastickv_endpoint' if groups['elastickv_endpoint'] | default([]) else 'elastickv:!all' }}"
  become: true
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  tasks:
    - name: Verify the endpoint
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_endpoint
        tasks_from: verify
