---
# Lets Prometheus monitor the cluster and raise alerts. docs/monitoring.md describes the settings.
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Setup of monitoring}

- name: Check the inventory
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  tasks:
    - name: Check the secrets
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv
        tasks_from: secrets

    - name: Check that there is a host for Prometheus
      ansible.builtin.assert:
        that: groups['elastickv_monitoring'] | default([]) | length > 0
        quiet: true
        fail_msg: >-
          Add the group elastickv_monitoring to the inventory, with the host on which Prometheus will run. This may be a host of the
          cluster, but then there are no alerts when this host fails
      run_once: true

- name: Set up Prometheus
  hosts: elastickv_monitoring
  become: true
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  pre_tasks:
    - name: Check the secrets
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv
        tasks_from: secrets
  roles:
    - role: elastickv.cluster.elastickv_monitoring

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
