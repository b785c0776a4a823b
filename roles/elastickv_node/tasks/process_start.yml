---
# Where no container engine can run, `make cluster` starts the nodes of inventories/local as processes.
- name: Check that no setting needs a container
  ansible.builtin.fail:
    msg: No node was started. A process cannot have elastickv_node_memory; remove this variable, or install Docker
  when: _elastickv_node_memory | int > 0

- name: Check that the inventory does not ask for encryption
  ansible.builtin.fail:
    msg: No node was started. The playbooks encrypt only nodes in containers; remove the encryption key, or install Docker
  when: _elastickv_encrypted

- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
    rolespec_validate: false
  when: not _elastickv_gathered

- name: Start the process
  vars:
    _elastickv_processes: true
    _elastickv_node_tls: "{{ _elastickv_tls_mode }}"
    _elastickv_node_bootstrap: "{{ _elastickv_decision is defined and _elastickv_node_founder }}"
  block:
    - name: Check the flags
      ansible.builtin.import_tasks: check.yml

    - name: Write the node's secrets
      ansible.builtin.import_tasks: configure.yml

    - name: Start the process
      elastickv.cluster.elastickv_process:
        data_path: "{{ elastickv_data_path }}"
        command: "{{ [ansible_playbook_python, '-m', 'elastickv'] + _elastickv_node_command }}"
        environment: "{{ _elastickv_node_environment }}"
        nofile: "{{ elastickv_node_nofile }}"
        files: >-
          {{ _elastickv_secrets.files | list
          + ([_elastickv_tls_path ~ '/node.crt', _elastickv_tls_path ~ '/ca.crt'] if _elastickv_tls_mode != 'off' else []) }}
        stop_seconds: "{{ _elastickv_stop_seconds }}"
        log: "{{ elastickv_config_path }}/log"
