---
# Only the changes of the cluster count, so no task here reports one.
- name: Start the clients
  block:
    - name: Create the directory for the report, and a temporary file with the passwords
      elastickv.cluster.elastickv_files:
        files:
          - {path: "{{ _elastickv_proof_directory }}", state: directory}
          - {path: "{{ _elastickv_proof_directory }}/.gitignore", content: "*\n"}
          # The current password comes last, because it is not valid yet when rotate.yml begins.
          - {path: "{{ _elastickv_proof_directory }}/password", content: "{{ _elastickv_secrets.passwords_oldest_first }}", mode: "0600"}
      no_log: true
      changed_when: false

    - name: Start the clients
      vars:
        # Before they end, the clients check their history and delete their keys.
        __elastickv_proof_docker_options: [--name, "{{ _elastickv_proof_container }}", --stop-timeout, "120"]
      ansible.builtin.command:
        argv: >-
          {{ _elastickv_proof_drill + ['run'] + _elastickv_proof_flags.items() | map('join', '=') | list
          + (['--redisEndpoint=' ~ _elastickv_proof_endpoint] if elastickv_proof_endpoint | bool else [])
          + (_elastickv_proof_local_flags if _elastickv_proof_local else []) }}
      # With the secret of a node on the controller, the report can be stored in the cluster.
      environment: "{{ {'ELASTICKV_RAFT_DATA_DIR': _elastickv_nodes[0].data_path} if _elastickv_processes else {} }}"
      async: "{{ elastickv_proof_most_seconds | int + 300 }}"
      poll: 0
      register: __elastickv_proof_job
      changed_when: false

    - name: Wait until the clients run
      ansible.builtin.wait_for:
        path: "{{ _elastickv_proof_directory }}/run.json"
        timeout: 60
        msg: "The clients have not started; see {{ __elastickv_proof_job.results_file }} on {{ _elastickv_proof_on }}"
  always:
    - name: Remove the temporary file with the passwords
      elastickv.cluster.elastickv_files:
        files: [{path: "{{ _elastickv_proof_directory }}/password", state: absent}]
      changed_when: false
