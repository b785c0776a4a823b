---
- name: Check what the endpoint refuses
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Check that a dry run finds nothing to change
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [site.yml, --check, --diff, --tags, endpoint]
        molecule_expected: ["rediss://:PASSWORD@db.example.com:6379/0", "applications on app:", "https://127.0.0.1:8001"]

    - name: Check that the dry run has reported no change
      ansible.builtin.assert:
        that: molecule_playbook_run.stdout is not search('changed=[1-9]')
        quiet: true

    # A node would answer that the port requires TLS. The machine app is not in the networks of the firewall.
    - name: Send a request to the virtual IP address from a machine that the firewall admits, and from another one
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-{{ item }}", bash, -c, "exec 3<>/dev/tcp/{{ molecule_virtual_ip }}/6379; echo PING >&3; head -1 <&3"]
      loop: [n2, app]
      register: molecule_answer
      changed_when: false
      failed_when: ('TLS' in molecule_answer.stdout) != (item == 'n2')

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-access-from-outside
        molecule_attempt: a client outside the networks of the firewall

    - name: Let the machine's own HAProxy listen at a port
      ansible.builtin.command:
        argv:
          - docker
          - exec
          - "{{ molecule_prefix }}-app"
          - sh
          - -c
          - printf 'frontend other\n bind 127.0.0.1:7000\n' >> /etc/haproxy/haproxy.cfg && systemctl restart haproxy
      changed_when: true

    - name: Try to give the endpoint the same port
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [site.yml, --limit, app, -e, elastickv_endpoint_redis_ready_port=7000]
        molecule_fails: true
        molecule_expected: ["The endpoint was not changed: another program listens at 127.0.0.1:7000"]

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-port-of-another-program
        molecule_attempt: a port of the machine's own HAProxy

    # If one machine still heard the other, it could give the address up.
    - name: Drop VRRP on both machines
      ansible.builtin.command:
        argv: [docker, exec, --interactive, "{{ molecule_prefix }}-{{ item }}", nft, --file, "-"]
        stdin: "table inet molecule { chain input { type filter hook input priority 0; ip protocol vrrp drop; }; }"
      loop: [e1, e2]
      changed_when: true

    - name: Verify the endpoints
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [verify.yml]
        molecule_fails: true
        molecule_expected: ["e1 and e2 all have the address {{ molecule_virtual_ip }}"]

    - name: Let VRRP pass again
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-{{ item }}", nft, delete, table, inet, molecule]
      loop: [e1, e2]
      changed_when: true

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-address-on-two-machines
        molecule_attempt: verify.yml while a firewall drops VRRP
