---
- name: Let the machines of the endpoint fail
  hosts: localhost
  gather_facts: false
  vars:
    molecule_members: replaced
    molecule_machine: "{{ molecule_prefix }}-{{ molecule_active }}"
  tasks:
    - name: Find the machine that has the address
      ansible.builtin.include_tasks: tasks/active.yml

    - name: Kill HAProxy
      ansible.builtin.include_tasks: tasks/applications.yml
      vars:
        molecule_drill: haproxy-killed
        molecule_fault: HAProxy on {{ molecule_active }} is killed
        molecule_command: [docker, exec, "{{ molecule_machine }}", systemctl, kill, --signal=KILL, elastickv-endpoint]

    - name: Check that the address has moved, and that HAProxy runs again
      ansible.builtin.include_tasks: tasks/return.yml

    - name: Stop the machine that has the address
      ansible.builtin.include_tasks: tasks/applications.yml
      vars:
        molecule_drill: endpoint-machine-stopped
        molecule_fault: the active machine {{ molecule_active }} is stopped
        molecule_command: [docker, stop, "{{ molecule_machine }}"]

    - name: Run scale.yml without this machine
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [scale.yml]
        molecule_fails: true
        molecule_expected: ["WARNING: {{ molecule_active }}: ", the members match the inventory, Give these URLs to applications]

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: endpoint-machine-unreachable
        molecule_attempt: scale.yml while {{ molecule_active }} is down
        molecule_verdict: fails only for this machine, at the end

    - name: Let the machine return
      ansible.builtin.include_tasks: tasks/return.yml

    - name: Cut the power of the machine that has the address
      ansible.builtin.include_tasks: tasks/applications.yml
      vars:
        molecule_drill: endpoint-machine-loses-power
        molecule_fault: the active machine {{ molecule_active }} loses power
        molecule_command: [sh, -c, 'docker network disconnect "$0" "$1" && docker kill "$1"', "{{ molecule_prefix }}", "{{ molecule_machine }}"]
        molecule_options: [--timeouts]

    - name: Connect the machine again
      ansible.builtin.command:
        argv: [docker, network, connect, --ip, "{{ hostvars[molecule_active].ansible_host }}", "{{ molecule_prefix }}", "{{ molecule_machine }}"]
      changed_when: true

    - name: Let the machine return
      ansible.builtin.include_tasks: tasks/return.yml

    - name: Remove the endpoints of two machines
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [cleanup.yml, --limit, "app,{{ molecule_active }}"]

    - name: Check that nothing of them is left, and that the machine's own HAProxy still runs
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-{{ item.host }}", sh, -c, "find /etc /run -name '*elastickv*'; ip -oneline address; ss -Hltn"]
      loop: [{host: app, own_port: true}, {host: "{{ molecule_active }}", own_port: false}]
      register: molecule_left
      changed_when: false
      failed_when: >-
        molecule_left.stdout is search('elastickv|:6379|' ~ molecule_virtual_ip ~ '/') or (':7000' in molecule_left.stdout) != item.own_port

    - name: Install them again
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [site.yml, --tags, endpoint]

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: endpoint-removed
        molecule_attempt: cleanup.yml for two endpoints
        molecule_verdict: nothing left
