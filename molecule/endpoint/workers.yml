---
- name: Let workers wait for jobs while the active endpoint loses power
  hosts: localhost
  gather_facts: false
  vars:
    molecule_machine: "{{ molecule_prefix }}-{{ molecule_active }}"
  tasks:
    - name: Issue a certificate for the workers
      ansible.builtin.include_tasks: tasks/certificate.yml

    - name: Find the machine that has the address
      ansible.builtin.include_tasks: tasks/active.yml

    # The machine loses its network first, so that nothing closes its connections. The 10 s begin then.
    - name: Disconnect the machine while the workers wait, and push jobs 10 s later
      ansible.builtin.command:
        argv: >-
          {{ [ansible_playbook_python, '-m', 'tests.kit.clients.waiting_workers', molecule_virtual_ip, '--',
          'docker', 'network', 'disconnect', molecule_prefix, molecule_machine] }}
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_application_environment }}"
      register: molecule_workers
      changed_when: true

    - name: Kill the machine, and connect it again
      ansible.builtin.command:
        argv: "{{ item }}"
      loop:
        - [docker, kill, "{{ molecule_machine }}"]
        - [docker, network, connect, --ip, "{{ hostvars[molecule_active].ansible_host }}", "{{ molecule_prefix }}", "{{ molecule_machine }}"]
      changed_when: true

    - name: Let the machine return
      ansible.builtin.include_tasks: tasks/return.yml

    - name: Check that both machines reuse ports, also after a boot
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-{{ item }}", grep, -x, "1", /proc/sys/net/ipv4/tcp_tw_reuse]
      loop: [e1, e2]
      changed_when: false

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_figures: "{{ molecule_workers.stdout_lines | last | from_json }}"
        molecule_case: workers-lose-their-endpoint
        molecule_attempt: "{{ molecule_returned }} loses power while {{ molecule_figures.workers }} workers wait in BRPOP"
        molecule_verdict: "{{ molecule_figures.arrived }} of {{ molecule_figures.pushed }} jobs arrived"
