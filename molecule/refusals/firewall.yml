---
# The members and the controller can connect to the ports of the nodes. Another host in the same network, the registry, can only
# connect to other ports. Without the firewall rules, it can connect to all ports.
- name: Check the firewall
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_ports: "{{ ['50051', '6379', '8000', '9090'] }}"
    # Writes one line for each port: open or closed.
    molecule_connect: |
      import socket, sys
      for port in sys.argv[2:]:
          try:
              socket.create_connection((sys.argv[1], int(port)), 1.5).close()
              print(port, "open")
          except TimeoutError:
              print(port, "closed")
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Check that a host outside the cluster cannot connect to the node
      ansible.builtin.command:
        argv: "{{ ['docker', 'exec', molecule_prefix ~ '-registry', 'python3', '-c', molecule_connect, ansible_host, '22'] + molecule_ports }}"
      register: molecule_outside_connections
      changed_when: false
      failed_when: molecule_outside_connections.stdout_lines != ['22 open', '50051 closed', '6379 closed', '8000 closed', '9090 closed']
      delegate_to: localhost
      become: false

    - name: Check that another member can connect to the node
      vars:
        molecule_other: "{{ groups['elastickv'][groups['elastickv'].index(inventory_hostname) - 1] }}"
      ansible.builtin.command:
        argv: "{{ ['python3', '-c', molecule_connect, hostvars[molecule_other].ansible_host] + molecule_ports }}"
      register: molecule_member_connections
      changed_when: false
      failed_when: molecule_member_connections.stdout_lines != ['50051 open', '6379 open', '8000 open', '9090 open']

    - name: Remove the firewall rules
      ansible.builtin.command:
        argv: >-
          {{ molecule_run + ['-e', 'elastickv_firewall_enabled=false', '-e', 'elastickv_remove_protection=firewall',
          '--tags', 'firewall', '--skip-tags', 'preflight', molecule_project ~ '/site.yml'] }}
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the host outside the cluster can connect without the rules
      ansible.builtin.command:
        argv: "{{ ['docker', 'exec', molecule_prefix ~ '-registry', 'python3', '-c', molecule_connect, ansible_host, '22'] + molecule_ports }}"
      register: molecule_outside_connections
      changed_when: false
      failed_when: molecule_outside_connections.stdout_lines != ['22 open', '50051 open', '6379 open', '8000 open', '9090 open']
      delegate_to: localhost
      become: false

    - name: Check that the files of the firewall were removed
      ansible.builtin.stat:
        path: "{{ item }}"
      loop: [/etc/elastickv/firewall.nft, /etc/systemd/system/elastickv-firewall.service]
      register: molecule_remaining_file
      failed_when: molecule_remaining_file.stat.exists

    - name: Configure the firewall again
      ansible.builtin.command:
        argv: "{{ molecule_run + ['--tags', 'firewall', '--skip-tags', 'preflight', molecule_project ~ '/site.yml'] }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the host outside the cluster cannot connect any more
      ansible.builtin.command:
        argv: "{{ ['docker', 'exec', molecule_prefix ~ '-registry', 'python3', '-c', molecule_connect, ansible_host] + molecule_ports }}"
      register: molecule_outside_connections
      changed_when: false
      failed_when: molecule_outside_connections.stdout_lines != ['50051 closed', '6379 closed', '8000 closed', '9090 closed']
      delegate_to: localhost
      become: false

    - name: Write the result for the host outside the cluster
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-access-from-outside
        molecule_attempt: a host outside the cluster tries to connect

    - name: Restart the last machine
      ansible.builtin.command:
        argv: [docker, restart, "{{ molecule_prefix }}-{{ groups['elastickv'] | last }}"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Close the old SSH connections
      ansible.builtin.meta: reset_connection

    - name: Wait for the SSH connection
      ansible.builtin.wait_for_connection:
        timeout: 60
        sleep: 1

    - name: Wait until the cluster is healthy
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
      run_once: true

    - name: Check that the host outside the cluster cannot connect after the restart
      ansible.builtin.command:
        argv: "{{ ['docker', 'exec', molecule_prefix ~ '-registry', 'python3', '-c', molecule_connect, ansible_host, '22'] + molecule_ports }}"
      register: molecule_outside_connections
      changed_when: false
      failed_when: molecule_outside_connections.stdout_lines != ['22 open', '50051 closed', '6379 closed', '8000 closed', '9090 closed']
      delegate_to: localhost
      become: false

    - name: Check that Docker only starts with the firewall rules
      ansible.builtin.command:
        argv: [systemctl, show, docker, --property, Requires, --value]
      register: molecule_requires
      changed_when: false
      failed_when: "'elastickv-firewall.service' not in molecule_requires.stdout"

    - name: Write the result for the restart
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-access-from-outside-after-restart
        molecule_attempt: a machine restarts, and a host outside the cluster tries to connect

    - name: Read the active rules
      ansible.builtin.command:
        argv: [nft, --stateless, list, table, inet, elastickv]
      register: molecule_rules
      changed_when: false

    - name: Check that rules that exclude the members are replaced with the previous ones
      ansible.builtin.command:
        argv: >-
          {{ molecule_run + ['-e', {'_elastickv_firewall_members': []} | to_json, '-e', 'elastickv_firewall_gate_seconds=5',
          '--tags', 'firewall', '--skip-tags', 'preflight', molecule_project ~ '/site.yml'] }}
      environment: {ANSIBLE_NOCOLOR: "1", ANSIBLE_FORCE_COLOR: "0"}
      register: molecule_rejected_rules
      changed_when: true
      failed_when: >-
        molecule_rejected_rules.rc == 0
        or groups['elastickv'] | reject('in', (molecule_rejected_rules.stdout ~ molecule_rejected_rules.stderr) | regex_replace('\\s+', ' ')
        | regex_findall('(n\\d): the previous rules were restored')) | length > 0
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the active rules are the same as before
      ansible.builtin.command:
        argv: [nft, --stateless, list, table, inet, elastickv]
      register: molecule_restored_rules
      changed_when: false
      failed_when: molecule_restored_rules.stdout != molecule_rules.stdout

    - name: Check that a run with the correct networks changes nothing
      ansible.builtin.command:
        argv: "{{ molecule_run + ['--tags', 'firewall', '--skip-tags', 'preflight', molecule_project ~ '/site.yml'] }}"
      register: molecule_check
      changed_when: false
      failed_when: molecule_check.rc != 0 or molecule_check.stdout is search('changed=[1-9]')
      delegate_to: localhost
      become: false
      run_once: true

    - name: Write the result for the rules
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-rules-that-exclude-members
        molecule_attempt: firewall rules that exclude the members

    - name: Add a name for the last member to /etc/hosts
      ansible.builtin.lineinfile:
        path: /etc/hosts
        line: "{{ hostvars[groups['elastickv'] | last].ansible_host }} last.molecule"
        unsafe_writes: true

    - name: Write an inventory that uses the name
      ansible.builtin.copy:
        content: "{{ {'elastickv': {'hosts': {groups['elastickv'] | last: {'elastickv_address': 'last.molecule'}}}} | to_nice_yaml }}"
        dest: "{{ molecule_build }}/named.yml"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the rules for the name are the same as for the address
      ansible.builtin.command:
        argv: "{{ molecule_run + ['-i', molecule_build ~ '/named.yml', '--tags', 'firewall', '--skip-tags', 'preflight', molecule_project ~ '/site.yml'] }}"
      register: molecule_check
      changed_when: false
      failed_when: molecule_check.rc != 0 or molecule_check.stdout is search('changed=[1-9]')
      delegate_to: localhost
      become: false
      run_once: true
