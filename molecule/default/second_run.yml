---
# Runs after converge and idempotence. After a setting was changed, check mode must show only this change. The second run must
# not have restarted a container or changed the leader.
- name: Check that a second run changes nothing
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run site.yml in check mode with one changed setting
      ansible.builtin.command:
        argv: >-
          {{ molecule_run + ['--check', '--diff', '-e', {'elastickv_extra_flags': {'logLevel': 'debug'}} | to_json,
          molecule_project ~ '/site.yml'] }}
      register: molecule_check
      changed_when: false
      failed_when: >-
        molecule_check.rc != 0 or '--logLevel=debug' not in molecule_check.stdout
        or molecule_check.stdout | regex_findall('changed=(\d+)') != ['1'] * (groups['elastickv'] | length)
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that each node has the JSON commands
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', ansible_host, 'JSON.DEBUG', 'MEMORY', 'molecule:missing'] }}"
      environment: "{{ molecule_environment }}"
      register: molecule_json
      changed_when: false
      failed_when: molecule_json.stdout != '0'
      delegate_to: localhost
      become: false

    - name: Search on each node with an index that this node has created
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', ansible_host] }}"
        stdin: |-
          FT.CREATE {{ inventory_hostname }} PREFIX 1 molecule:search:{{ inventory_hostname }} SCHEMA title TEXT
          HSET molecule:search:{{ inventory_hostname }} title "Running machines"
          FT.SEARCH {{ inventory_hostname }} "run %mashines%" NOCONTENT
          FT.DROPINDEX {{ inventory_hostname }} DD
      environment: "{{ molecule_environment }}"
      register: molecule_search
      changed_when: false
      failed_when: molecule_search.stdout_lines != ['OK', '1', '1', 'molecule:search:' ~ inventory_hostname, 'OK']
      delegate_to: localhost
      become: false

    - name: Get the state of the cluster
      ansible.builtin.include_tasks: ../shared/tasks/state.yml

    - name: Check that the state is the same as after the first run
      vars:
        molecule_saved_state: "{{ lookup('ansible.builtin.file', molecule_build ~ '/state.json') | from_json }}"
      ansible.builtin.assert:
        that: molecule_state == molecule_saved_state
        fail_msg: "after the first run: {{ molecule_saved_state }}, now: {{ molecule_state }}"
        quiet: true
      run_once: true
