---
- name: Change settings and passwords, and maintain the machines
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_rotate: "{{ molecule_project }}/playbooks/rotate.yml"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Write values of every type, unless an earlier step has
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml

    - name: Cut the power of a machine
      ansible.builtin.command:
        argv: [docker, kill, "{{ molecule_prefix }}-n5"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Change a setting of the other nodes
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: setting-while-a-node-is-dead
        molecule_change: log level changed while n5 is dead
        molecule_arguments:
          - --limit
          - elastickv:!n5
          - -e
          - "{{ {'elastickv_extra_flags': {'logLevel': 'debug'}} | to_json }}"
          - "{{ molecule_project }}/site.yml"
        molecule_absent: [n5]

    - name: Start the machine again
      ansible.builtin.command:
        argv: [docker, start, "{{ molecule_prefix }}-n5"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Wait until the machine is ready
      ansible.builtin.include_tasks: ../shared/tasks/ready.yml

    - name: Add a password
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: new-password
        molecule_change: second password added
        molecule_arguments:
          - -e
          - "{{ {'elastickv_redis_password': 'new-one', 'elastickv_redis_previous_passwords': [elastickv_redis_password]} | to_json }}"
          - "{{ molecule_rotate }}"

    - name: Let the inventory and the clients use only the new password
      ansible.builtin.copy:
        content: ""
        dest: "{{ molecule_build }}/password-changed"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Remove the old password
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: old-password-removed
        molecule_change: old password removed
        molecule_arguments: ["{{ molecule_rotate }}"]

    - name: Check that every node refuses the old password
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', hostvars[inventory_hostname].ansible_host, 'PING'] }}"
      environment: {REDISCLI_AUTH: only-for-molecule}
      register: molecule_old_password
      changed_when: false
      failed_when: "'WRONGPASS' not in molecule_old_password.stdout ~ molecule_old_password.stderr"
      delegate_to: localhost
      become: false

    - name: Restart Docker on one machine after the other
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: maintenance
        molecule_change: Docker restarted on each machine
        molecule_arguments:
          - -e
          - "elastickv_maintain_tasks={{ molecule_project }}/molecule/day2/tasks/restart_docker.yml"
          - "{{ molecule_project }}/playbooks/maintain.yml"

    - name: Check that the tasks have run on each machine
      ansible.builtin.stat:
        path: /run/maintained
      register: molecule_maintained
      failed_when: not molecule_maintained.stat.exists
