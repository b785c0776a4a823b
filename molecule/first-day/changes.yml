---
- name: Change the cluster
  hosts: elastickv:!db-4.example
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_site: ansible-playbook -i hosts.ini elastickv.cluster.site
  tasks:
    - name: Inspect the containers
      ansible.builtin.import_tasks: tasks/inspect.yml

    - name: Check that both image stores are used
      ansible.builtin.assert:
        that: ansible_play_hosts | map('extract', hostvars, ['molecule_now', 'container', 'Image']) | unique | length == 2
        quiet: true

    - name: Remember the containers
      ansible.builtin.set_fact:
        molecule_first: "{{ molecule_now.container }}"

    - name: Check that the rules survive the machine's own service, which removes all rules
      ansible.builtin.command:
        argv: [sh, -c, "systemctl {{ item }} nftables && nft list table inet elastickv"]
      loop: [start, reload, restart, stop]
      changed_when: true

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: rules-survive-nftables
        molecule_attempt: the service nftables starts, reloads, restarts and stops
        molecule_verdict: the rules are loaded

    - name: Misspell a flag
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_ansible: oldest
        molecule_line: "{{ molecule_site }} -e {{ {'elastickv_extra_flags': {'loglevl': 'debug'}} | to_json | quote }}"
        molecule_fails: true
        molecule_expected: [logLevel]

    - name: Inspect the containers again
      ansible.builtin.import_tasks: tasks/inspect.yml

    - name: Check that no node has restarted
      ansible.builtin.assert:
        that: molecule_now.container.State.StartedAt == molecule_first.State.StartedAt
        quiet: true

    - name: Write the result for the flag
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-change-with-a-wrong-flag
        molecule_attempt: an extra flag that does not exist

    - name: Raise the memory limit to more than twice as much, and add settings
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_ansible: newest
        molecule_more: {elastickv_node_environment: {ELASTICKV_LOG_LEVEL: debug, TZ: 0}, elastickv_node_nofile: "4000"}
        molecule_line: "{{ molecule_site }} -e elastickv_node_memory=4g -e {{ molecule_more | to_json | quote }}"
        molecule_expected: [3 of 3 nodes answer]

    - name: Inspect the changed containers
      ansible.builtin.import_tasks: tasks/inspect.yml

    - name: Check the settings
      ansible.builtin.assert:
        that:
          - molecule_first.HostConfig.Memory == 2 ** 30
          - molecule_now.container.HostConfig.Memory == 4 * 2 ** 30
          - molecule_now.container.HostConfig.Ulimits[0].Hard == 4000
          - "'ELASTICKV_LOG_LEVEL=debug' in molecule_now.container.Config.Env"
        quiet: true

    - name: Destroy a machine
      ansible.builtin.command:
        argv: [docker, rm, --force, --volumes, "{{ molecule_prefix }}-db-3.example"]
      changed_when: true
      delegate_to: localhost
      vars: {ansible_become: false}
      run_once: true

- name: Replace the dead machine by one with a new name, and remove the settings
  hosts: elastickv:!db-3.example
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Ask what to do
      ansible.builtin.command:
        argv: [docker, exec, elastickv, /app, doctor]
      register: molecule_doctor
      changed_when: false
      failed_when: "'elastickv_remove=db-3.example' not in molecule_doctor.stdout"
      until: molecule_doctor is not failed  # the command needs a leader
      retries: 10
      delay: 2
      run_once: true

    - name: Change the inventory
      ansible.builtin.include_tasks: tasks/edit.yml
      vars:
        molecule_edits:
          ^db-3.*: db-4.example elastickv_address={{ molecule_net }}.14
          ^elastickv_node_memory.*: ""

    - name: Paste the command
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_ansible: newest
        molecule_line: "{{ molecule_doctor.stdout | regex_search('/\\S+/ansible-playbook .* elastickv_remove=db-3.example') }}"
        molecule_expected: ["Removed from the cluster: db-3.example", 3 of 3 nodes answer; 1 more may fail]

    - name: Inspect the containers
      ansible.builtin.import_tasks: tasks/inspect.yml

    - name: Check that the settings are gone
      ansible.builtin.assert:
        that:
          - molecule_now.container.HostConfig.Memory == 0
          - not molecule_now.container.HostConfig.Ulimits
          - "'ELASTICKV_LOG_LEVEL=debug' not in molecule_now.container.Config.Env"
        quiet: true

    - name: Write the result for the settings
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: limits-changed-and-removed
        molecule_attempt: the memory limit, the limit for open files and a variable
        molecule_verdict: as in the inventory

    - name: Write the result for the machine
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: dead-machine-replaced
        molecule_attempt: the command that doctor offers, with a new name in the inventory
        molecule_verdict: 3 of 3 nodes answer
