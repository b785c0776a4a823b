---
- name: Write four times as much data as a node has memory, and keep overwriting it
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Write values of every type
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml

    - name: Write the large values, and start the client that overwrites them
      ansible.builtin.include_tasks: tasks/client.yml
      loop: [fill, write]
      loop_control:
        loop_var: molecule_action

    - name: Read the limit and the use of the node's memory, which include the page cache
      ansible.builtin.command:
        argv:
          - docker
          - exec
          - "{{ elastickv_container_name }}"
          - sh
          - -c
          - cd /sys/fs/cgroup; cat memory.max memory.current 2>/dev/null || cat memory/memory.limit_in_bytes memory/memory.usage_in_bytes
      register: molecule_memory
      changed_when: false

    - name: Check that the kernel applies the limit
      vars:
        molecule_limit: "{{ molecule_memory.stdout_lines[0] }}"
      ansible.builtin.assert:
        that:
          - 4 * molecule_limit | int < molecule_megabytes * 1000000
          - molecule_limit | int / 2 < molecule_memory.stdout_lines[1] | int <= molecule_limit | int
        fail_msg: "{{ molecule_memory.stdout_lines }}"
        quiet: true
