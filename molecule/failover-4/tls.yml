---
# Follows docs/tls.md: a running cluster begins to use TLS, and its authority is replaced without a restart.
- name: Turn on TLS, and replace the authority
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_tls: {elastickv_tls: true, elastickv_tls_required: false}
    molecule_old: "{{ molecule_build }}/authority"
    molecule_new: "{{ molecule_build }}/new-authority"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Write values of every type
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml

    - name: Turn on TLS
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: tls-turned-on
        molecule_change: the running nodes begin to use TLS
        molecule_arguments: [-e, "{{ molecule_tls | to_json }}", elastickv.cluster.site]

    - name: Get the state of the cluster
      ansible.builtin.include_tasks: ../shared/tasks/state.yml

    - name: Store the state before the authority is replaced
      ansible.builtin.set_fact:
        molecule_before: "{{ molecule_state }}"

    - name: Replace the authority in three steps
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: "{{ molecule_step.molecule_drill }}"
        molecule_change: certificates.yml
        molecule_authorities:
          elastickv_tls_authority: "{{ molecule_step.issuer }}"
          elastickv_certificates_trusted: "{{ molecule_step.trusted }}"
        molecule_arguments: [-e, "{{ molecule_tls | combine(molecule_authorities) | to_json }}", elastickv.cluster.certificates]
      loop:
        - molecule_drill: new-authority-trusted
          issuer: "{{ molecule_old }}"
          trusted: ["{{ molecule_new }}"]
        - molecule_drill: certificates-replaced
          issuer: "{{ molecule_new }}"
          trusted: ["{{ molecule_old }}"]
        - molecule_drill: old-authority-removed
          issuer: "{{ molecule_new }}"
          trusted: []
      loop_control:
        loop_var: molecule_step

    - name: Get the state of the cluster again
      ansible.builtin.include_tasks: ../shared/tasks/state.yml

    - name: Check that the containers and the term are the same
      ansible.builtin.assert:
        that: molecule_state == molecule_before
        fail_msg: "before: {{ molecule_before }}; now: {{ molecule_state }}"
        quiet: true
      run_once: true

    - name: Check that each node has a certificate of the new authority
      ansible.builtin.command:
        argv: [redis-cli, --tls, --cacert, "{{ molecule_new }}/ca.crt", -h, "{{ ansible_host }}", PING]
      environment: "{{ molecule_environment }}"
      register: molecule_ping
      changed_when: false
      failed_when: molecule_ping.stdout != 'PONG'
      delegate_to: localhost
      become: false
