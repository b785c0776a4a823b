---
# Without this play, a playbook would succeed and do nothing. Every playbook begins with it, so it also checks Ansible's settings.
- name: Check the inventory
  hosts: "{{ groups | elastickv.cluster._elastickv_without_group | elastickv.cluster._elastickv_with_safe_settings }}"
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  tags: [always]
  tasks:
    - name: Check that the inventory has the group elastickv
      ansible.builtin.fail:
        msg: >-
          Nothing was changed. The inventory has no host in the group elastickv (its groups are {{ groups | join(', ') }}); check the path
          after -i. If your group has another name, rename it, or make it a child of elastickv, in an INI file with [elastickv:children]
      run_once: true

# The name becomes a part of paths, so it is checked before any role reads its defaults.
- name: Check the name of the cluster
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  tags: [always]
  tasks:
    - name: Check that the secrets have values
      vars:
        __elastickv_defined:
          elastickv_redis_password: "{{ elastickv_redis_password is defined }}"
          elastickv_dynamo_credentials: "{{ elastickv_dynamo_credentials is defined }}"
          elastickv_grpc_tokens: "{{ elastickv_grpc_tokens is defined }}"
          elastickv_metrics_token: "{{ elastickv_metrics_token is defined }}"
          elastickv_backup_password: "{{ elastickv_backup_password is defined }}"
          elastickv_encryption_key: "{{ elastickv_encryption_key is defined }}"
        __elastickv_missing: >-
          {{ __elastickv_defined.items() | rejectattr(1) | map('first') | select('in', query('ansible.builtin.varnames', '^elastickv_')) | list }}
      ansible.builtin.fail:
        msg: >-
          Nothing was changed. There is no value for {{ __elastickv_missing | join(', ') }}, because the inventory refers to an undefined
          variable. The example inventories need the file group_vars/elastickv/vault.yml, with the variables of vault.yml.example
      when: __elastickv_missing | length > 0
      run_once: true

    - name: Check that all nodes have the same valid cluster name
      vars:
        __elastickv_name_problem: "{{ groups['elastickv'] | elastickv.cluster._elastickv_cluster_name_problem(hostvars) }}"
      ansible.builtin.assert:
        that: __elastickv_name_problem | length == 0
        fail_msg: "Nothing was changed. {{ __elastickv_name_problem }}"
        quiet: true
      run_once: true
