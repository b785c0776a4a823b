---
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Update of the cluster}

- name: Create the cluster, or update it to match the inventory
  hosts: "{{ _elastickv_site_hosts | default('elastickv') }}"
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_gathered: "{{ elastickv_preflight_hosts | bool and ansible_skip_tags | intersect(['preflight', 'always']) | length == 0 }}"
    _elastickv_exclusive: true
    _elastickv_preflight_image: "{{ 'containers' not in ansible_skip_tags }}"
  roles:
    # These checks run with any tags, because nothing may be changed before. Only --skip-tags preflight disables them.
    - role: elastickv.cluster.elastickv_preflight
      tags: [preflight, always]
  tasks:
    - name: Check that a new cluster does not use the backups of another cluster
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: guard
        apply: {tags: [backup, containers]}
      when:
        - elastickv_backup_repository | default('') | length > 0 and not elastickv_backup_take_over | default(false) | bool
        - not _elastickv_gathered | bool or _elastickv_decision.bootstrap
      tags: [backup, containers]

    - name: Set up the machines
      ansible.builtin.import_tasks: tasks/machines.yml

    # The endpoints must know new nodes, and a new mode of TLS, before clients depend on them.
    - name: Tell the installed endpoints what is about to change
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_endpoint
        tasks_from: update
        apply: {tags: [node, containers]}
      when:
        - groups['elastickv_endpoint'] | default([]) | length > 0
        - _elastickv_scale or groups | elastickv.cluster._elastickv_endpoint_tls_changes(hostvars)
      run_once: true
      tags: [node, containers]

    - name: Add and replace nodes
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_members
        apply: {tags: [node, containers]}
      when: _elastickv_scale
      tags: [node, containers]

    - name: Start and update the nodes
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_node
      tags: [node, containers]

    - name: Start the nodes as processes
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: process_start
        rolespec_validate: false
      tags: [processes, never]

    - name: Add the learners to the new cluster of processes
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_members
        tasks_from: first_learners
        apply: {tags: [processes]}
      when: _elastickv_learners | length > 0
      tags: [processes, never]

    - name: Wait until the processes are a healthy cluster
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
        rolespec_validate: false
        apply: {tags: [processes]}
      run_once: true
      tags: [processes, never]

    - name: Apply the settings that the cluster stores
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: settings
        rolespec_validate: false
      tags: [node, processes]

    - name: Update the backup timers and the archiver
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: update
        apply: {tags: [backup, containers]}
      when: elastickv_backup_repository | default('') | length > 0 and not _elastickv_facts | elastickv.cluster._elastickv_is_rehearsal
      tags: [backup, containers]

    - name: Spread the leaders of the clusters over the machines
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: spread
        apply: {tags: [node, containers]}
      when: _elastickv_shares_machines
      tags: [node, containers]

    - name: Verify the cluster
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_verify
      # The members would only match the inventory after the change.
      when: not (ansible_check_mode and _elastickv_scale and (_elastickv_decision | default({})).changes_members | default(false))
      tags: [verify]

    - name: Show the status
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_report
      tags: [report]

    - name: Show what to try next
      vars:
        __elastickv_client: >-
          redis-cli{{ ' --askpass' if elastickv_redis_password else '' }}{{
          ' --tls --cacert ' ~ (_elastickv_authority ~ '/ca.crt') | quote if _elastickv_tls_mode == 'require' else '' }}
        __elastickv_lines:
          - "Write through one node and read through another:"
          - "  {{ __elastickv_client }} -h {{ _elastickv_chosen[0].address }} -p {{ _elastickv_chosen[0].redis.rpartition(':')[2] }} SET greeting hello"
          - "  {{ __elastickv_client }} -h {{ _elastickv_chosen[-1].address }} -p {{ _elastickv_chosen[-1].redis.rpartition(':')[2] }} GET greeting"
          - "Then stop nodes while clients work:"
          - "  {{ _elastickv_ansible }} elastickv.cluster.drill"
      ansible.builtin.debug:
        msg: "{{ __elastickv_lines + _elastickv_node | elastickv.cluster._elastickv_console_lines(_elastickv_tls_mode) }}"
      when: not _elastickv_scale and not ansible_check_mode
      run_once: true
      tags: [report]

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml

# The playbooks that set _elastickv_scale have further plays, and import this one after them.
- name: Set up the endpoints
  ansible.builtin.import_playbook: parts/endpoint.yml
  vars:
    _elastickv_endpoint_later: "{{ _elastickv_scale | default(false) }}"
