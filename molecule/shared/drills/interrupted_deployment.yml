---
# The first deployment starts only the nodes in molecule_started and then fails, because the cluster does not become
# healthy. The next run (converge) must complete the deployment.
- name: Interrupt the first deployment
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run site.yml so that it only starts some nodes
      ansible.builtin.command:
        argv: >-
          {{ molecule_run + ['-e', {'_elastickv_node_starting': molecule_started, 'elastickv_gate_seconds': 6} | to_json,
          molecule_project ~ '/site.yml'] }}
      register: molecule_interrupted
      changed_when: true
      failed_when: >-
        molecule_interrupted.rc == 0 or 'The cluster is not healthy after' not in
        (molecule_interrupted.stdout ~ molecule_interrupted.stderr) | regex_replace('\\s+', ' ')
      delegate_to: localhost
      become: false
      run_once: true

    - name: Determine the state of all nodes
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: observe

    - name: Check that the deployment is reported as interrupted
      ansible.builtin.assert:
        that:
          - _elastickv_decision.verdict == 'INTERRUPTED'
          - _elastickv_decision.proceed
          - _elastickv_decision.refusals == []
          # When a quorum has run, the cluster exists and must not be bootstrapped again.
          - _elastickv_decision.bootstrap == (molecule_started | length < _elastickv_quorum | int)
        fail_msg: "{{ _elastickv_decision | to_json }}"
        quiet: true
      run_once: true

    - name: Write the result
      ansible.builtin.copy:
        content: >-
          {{ {'drill': 'interrupted-deployment', 'fault': 'only ' ~ molecule_started | join(', ') ~ ' started',
          'verdict': _elastickv_decision.verdict, 'cluster_id': _elastickv_decision.cluster_id} | to_nice_json(indent=2) }}
        dest: "{{ molecule_build }}/results/interrupted-deployment.json"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true
