---
- name: Check the cluster after the drills
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Check that the cluster is healthy
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
      run_once: true

    - name: Follow steps 5 and 6 of the guide
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_verify

    - name: Wait until Docker reports the container as healthy
      community.docker.docker_container_info:
        name: "{{ elastickv_container_name }}"
      register: molecule_container
      # Docker runs the health check of the image every 15 s.
      until: molecule_container.container.State.Health.Status == 'healthy'
      retries: 40
      delay: 1

    - name: Read the marker
      ansible.builtin.slurp:
        src: "{{ elastickv_config_path }}/cluster.json"
      register: molecule_marker

    - name: Check the settings of the container, and that it has no bootstrap flags
      ansible.builtin.assert:
        that:
          - molecule_container.container.State.Running
          - molecule_container.container.HostConfig.RestartPolicy.Name == 'unless-stopped'
          - molecule_container.container.HostConfig.NetworkMode == 'host'
          - molecule_container.container.HostConfig.ReadonlyRootfs
          - molecule_container.container.HostConfig.CapDrop == ['ALL']
          - "'no-new-privileges' in molecule_container.container.HostConfig.SecurityOpt"
          - molecule_container.container.Config.User.split(':') | first == elastickv_user_id | string
          - molecule_container.container.Config.Cmd | select('match', '--?raftBootstrap') | length == 0
          - (molecule_marker.content | b64decode | from_json).cluster_id == _elastickv_status.cluster_id
          - (molecule_marker.content | b64decode | from_json).node_id == elastickv_id
        quiet: true

    - name: Read the values that were written before each drill
      vars:
        # No value is written for refusals, whose names begin with no-, and for the interrupted deployment.
        molecule_written: "{{ molecule_drills | reject('match', 'no-|interrupted') | product(groups['elastickv']) }}"
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', ansible_host, 'MGET'] + molecule_written | map('join', ':') | map('regex_replace', '^', 'molecule:') | list }}"
      environment: "{{ molecule_environment }}"
      register: molecule_stored_values
      changed_when: false
      failed_when: molecule_stored_values.stdout_lines != molecule_written | map('first') | list
      when: molecule_written | length > 0
      delegate_to: localhost
      become: false
      run_once: true

- name: Check that all drills have run, and show their results
  ansible.builtin.import_playbook: results.yml
