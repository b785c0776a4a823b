---
# Renews the certificates of the nodes if they expire soon, and applies changes of the CA (docs/tls.md). No node restarts.
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Change of certificates}

- name: Renew and replace certificates
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_exclusive: true
  roles:
    - role: elastickv.cluster.elastickv_preflight
      vars:
        # The inventory is enough. A machine that is down can be excluded.
        elastickv_preflight_hosts: false
  tasks:
    - name: Gather the facts of the host
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gather
        rolespec_validate: false

    - name: Check that the cluster loses no protection
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: protections
        rolespec_validate: false

    - name: Issue the certificates of the nodes
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_certificates
      vars:
        _elastickv_gathered: true

    - name: Find out who the members are
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: status
      when: groups['elastickv_endpoint'] | default([]) | length > 0
      run_once: true

    - name: Give the installed endpoints a certificate from the current CA
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_endpoint
        tasks_from: update
      vars:
        _elastickv_endpoint_required: true
      when: groups['elastickv_endpoint'] | default([]) | length > 0
      run_once: true

- name: Show the status
  ansible.builtin.import_playbook: status.yml

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
