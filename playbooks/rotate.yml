---
# Applies the passwords and access keys of the inventory to all nodes, without a restart, and checks them on every node.
# The backups and the archive get theirs, too, and encrypted directories get their new key.
# docs/credentials.md describes how to change them while clients are connected.
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Change of passwords and access keys}

- name: Change passwords and access keys
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_exclusive: true
    _elastickv_rotates: true
    __elastickv_backups: "{{ elastickv_backup_repository | default('') | length > 0 }}"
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

    - name: Change the encryption key
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_encryption
      vars:
        _elastickv_encryption_step: rotate
      when: _elastickv_encrypted

    - name: Check that all directories are encrypted
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_encryption
        tasks_from: verify
      when: _elastickv_encrypted and not ansible_check_mode

    - name: Apply the passwords and access keys of the inventory
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: rotate
      when: not (__elastickv_backups or _elastickv_encrypted) or _elastickv_secrets.files | length > 0

    - name: Apply the password and the access keys of the backups and the archive
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: rotate
      when: __elastickv_backups

    - name: Name the secrets that another playbook applies
      ansible.builtin.debug:
        msg: "If elastickv_metrics_token has changed, Prometheus needs it, too: {{ _elastickv_ansible }} elastickv.cluster.monitoring"
      when: groups['elastickv_monitoring'] | default([]) | length > 0 and elastickv_metrics_token | length > 0
      run_once: true

- name: Show the status
  ansible.builtin.import_playbook: status.yml

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
