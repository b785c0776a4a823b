---
- name: Get the status of the cluster for check mode
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
  when: ansible_check_mode
  run_once: true

- name: Follow steps 5 and 6 of the guide
  when: not ansible_check_mode or _elastickv_status.leader | length > 0
  block:
    # The image contains both programs.
    - name: Verify the node from its own container
      elastickv.cluster.elastickv_verify: &verify
        container: "{{ omit if elastickv_verify_host else elastickv_container_name }}"
        grpcurl: "{{ [elastickv_verify_grpcurl] + (_elastickv_verify_certificates if _elastickv_tls_mode != 'off' else ['-plaintext']) }}"
        redis_cli: "{{ [elastickv_verify_redis_cli] + (['--tls'] + _elastickv_verify_certificates if _elastickv_tls_mode != 'off' else []) }}"
        raft: "{{ _elastickv_node.raft }}"
        redis: "{{ _elastickv_node.redis }}"
        # Between the machines of the nodes, only the Raft port may be open.
        write_to: "{{ (_elastickv_chosen[0] if elastickv_verify_host else _elastickv_node).redis }}"
        key: "{{ elastickv_verify_key }}"
        password: "{{ elastickv_redis_password }}"
      register: __elastickv_verify_inside
      when: not elastickv_verify_host

    - name: Verify the node from outside
      elastickv.cluster.elastickv_verify: *verify
      register: __elastickv_verify_outside
      delegate_to: "{{ elastickv_verify_host or inventory_hostname }}"
      become: false
      vars: {ansible_become: false}
      when: elastickv_verify_host | length > 0

    - name: Compare the answers of the nodes with the inventory
      vars:
        __elastickv_verify_answers: >-
          {{ ansible_play_hosts | map('extract', hostvars, '__elastickv_verify_' ~ ('outside' if elastickv_verify_host else 'inside')) | list }}
        __elastickv_verify_problem: "{{ __elastickv_verify_answers | elastickv.cluster._elastickv_verify_problem(_elastickv_nodes, ansible_play_hosts_all) }}"
      ansible.builtin.assert:
        that: __elastickv_verify_problem | length == 0
        fail_msg: "{{ __elastickv_verify_problem | replace(': ansible-playbook ', ': ' ~ _elastickv_ansible ~ ' ') }}"
        success_msg: >-
          {{ ansible_play_hosts | length }} nodes answer, the members match the inventory, and all nodes have the same leader{{
          '' if ansible_check_mode else ' and returned the written value' }}
      run_once: true
