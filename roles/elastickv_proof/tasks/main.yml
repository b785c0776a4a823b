---
- name: Choose where the clients run
  ansible.builtin.include_tasks: preflight.yml

- name: Create the directory for the report
  ansible.builtin.file:
    path: "{{ _elastickv_proof_directory }}"
    state: directory
    mode: "0755"
  # Only the changes of the cluster count.
  changed_when: false
  delegate_to: "{{ _elastickv_proof_on }}"
  become: "{{ false if _elastickv_proof_local else omit }}"
  run_once: true

- name: Start the clients
  run_once: true
  delegate_to: "{{ _elastickv_proof_on }}"
  block:
    - name: Write the passwords to a temporary file
      ansible.builtin.copy:
        # In this order, because a new password is not valid yet when rotate.yml begins.
        content: "{{ (elastickv_redis_previous_passwords + [elastickv_redis_password]) | join('\n') }}\n"
        dest: "{{ _elastickv_proof_directory }}/password"
        mode: "0600"
      no_log: true
      changed_when: false
      when: elastickv_redis_password | length > 0
      become: "{{ false if _elastickv_proof_local else omit }}"

    - name: Start the clients
      vars:
        # Before they end, the clients check their history and delete their keys.
        _elastickv_proof_docker_options: [--name, elastickv-proof, --stop-timeout, "120"]
      ansible.builtin.command:
        argv: >-
          {{ _elastickv_proof_drill + ['run', '--out', _elastickv_proof_out, '--title', elastickv_proof_title,
          '--address', _elastickv_proof_address, '--nodes', _elastickv_proof_nodes | join(','),
          '--raftRedisMap', _elastickv_nodes | elastickv.cluster.elastickv_raft_map('redis'),
          '--redisPassFile', _elastickv_proof_out ~ '/password' if elastickv_redis_password else '',
          '--maxFailed', elastickv_proof_max_failed, '--maxUnknown', elastickv_proof_max_unknown,
          '--maxWriteGap', elastickv_proof_max_write_seconds ~ 's', '--maxReadGap', elastickv_proof_max_read_seconds ~ 's',
          '--duration', elastickv_proof_most_seconds ~ 's', '--pause', elastickv_proof_pause_ms ~ 'ms']
          + (['--pid', lookup('ansible.builtin.pipe', 'ps -o ppid= -p $PPID') | trim] + _elastickv_proof_authority
          if _elastickv_proof_local else []) }}
      # The clients end together with ansible-playbook, because they know its process ID.
      async: "{{ elastickv_proof_most_seconds | int + 300 }}"
      poll: 0
      register: __elastickv_proof_job
      changed_when: false
      become: "{{ false if _elastickv_proof_local else omit }}"

    - name: Wait until the clients run
      ansible.builtin.wait_for:
        path: "{{ _elastickv_proof_directory }}/run.json"
        timeout: 60
        msg: "The clients have not started; see {{ __elastickv_proof_job.results_file }} on {{ _elastickv_proof_on }}"
      become: "{{ false if _elastickv_proof_local else omit }}"
  always:
    - name: Remove the temporary file with the passwords
      ansible.builtin.file:
        path: "{{ _elastickv_proof_directory }}/password"
        state: absent
      changed_when: false
      become: "{{ false if _elastickv_proof_local else omit }}"

- name: Show where the report will be
  ansible.builtin.debug:
    msg: >-
      {{ ['Clients now read and write on all nodes; their report will be ' ~ _elastickv_proof_report ~ '/report.html']
      + ([] if _elastickv_proof_local else ['If this playbook fails, end them on ' ~ _elastickv_proof_on ~ ': docker stop elastickv-proof']) }}
  run_once: true

- name: Let the clients run before the first change
  ansible.builtin.pause:
    seconds: "{{ elastickv_proof_seconds }}"
  run_once: true
