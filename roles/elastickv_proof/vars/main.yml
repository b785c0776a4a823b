---
# preflight.yml sets _elastickv_proof_on to the host where the clients run, and _elastickv_proof_report to the directory for the
# report on the controller.
_elastickv_proof_local: "{{ _elastickv_proof_on == 'localhost' }}"
_elastickv_proof_node: "{{ _elastickv_nodes | selectattr('host', 'equalto', _elastickv_proof_on) | list }}"
_elastickv_proof_container: elastickv{{ _elastickv_suffix }}-proof
_elastickv_proof_container_host: "{{ elastickv_proof_host or _elastickv_asked.host }}"
# The directory on that host, and the same directory as the program sees it.
_elastickv_proof_directory: >-
  {{ _elastickv_proof_report if _elastickv_proof_local else '/var/tmp/' ~ _elastickv_proof_container ~ '-' ~ (_elastickv_proof_report | basename) }}
_elastickv_proof_out: "{{ _elastickv_proof_directory if _elastickv_proof_local else '/report' }}"
# The clients use TLS if the nodes refuse others. While a cluster changes to TLS, they do not.
_elastickv_proof_tls: "{{ _elastickv_tls_mode == 'require' }}"
_elastickv_proof_authority: >-
  {{ ['--tlsCaFile', _elastickv_authority ~ '/ca.crt', '--tlsNodeName', _elastickv_node.tls_name] if _elastickv_proof_tls else [] }}
# With the secret in the data directory, the report can be stored in the cluster, where the web console shows it.
_elastickv_proof_mounts: >-
  {{ ['--volume', _elastickv_proof_directory ~ ':/report']
  + _elastickv_proof_node | map(attribute='data_path') | map('regex_replace', '^.+$', '--volume=\g<0>:/var/lib/elastickv:ro') | list
  + (_elastickv_proof_node | map('elastickv.cluster._elastickv_tls_client') | flatten if _elastickv_proof_tls else []) }}
_elastickv_proof_drill: >-
  {{ [elastickv_proof_program, 'drill'] if _elastickv_proof_local else ['docker', 'run', '--rm', '--pull', 'never', '--network', 'host']
  + _elastickv_proof_mounts + __elastickv_proof_docker_options | default([]) + [elastickv_image, 'drill'] }}
# Clients do not use members that are dead already. Otherwise, those that begin there would fail when their next node restarts.
_elastickv_proof_dead: "{{ _elastickv_status.members | map(attribute='id') | intersect(_elastickv_status.silent) }}"
_elastickv_proof_endpoint: "{{ _elastickv_proof_on | elastickv.cluster._elastickv_endpoint_proof_address(groups, hostvars) }}"
_elastickv_proof_flags:
  --out: "{{ _elastickv_proof_out }}"
  --title: "{{ elastickv_proof_title }}"
  --address: "{{ _elastickv_status.leader_address }}"
  --nodes: >-
    {{ _elastickv_addresses | reject('in', _elastickv_proof_dead) | join(',') if _elastickv_proof_dead and not elastickv_proof_endpoint | bool else '' }}
  --raftRedisMap: "{{ _elastickv_nodes | elastickv.cluster.elastickv_raft_map('redis') }}"
  --redisRequirePassFile: "{{ _elastickv_proof_out ~ '/password' if elastickv_redis_password else '' }}"
  --transactions: "{{ 'auto' if elastickv_proof_transactions | bool else 'off' }}"
  --maxFailed: "{{ elastickv_proof_max_failed }}"
  --maxUnknown: "{{ elastickv_proof_max_unknown }}"
  --maxWriteGap: "{{ elastickv_proof_max_write_seconds }}s"
  --maxReadGap: "{{ elastickv_proof_max_read_seconds }}s"
  --duration: "{{ elastickv_proof_most_seconds }}s"
  --pause: "{{ elastickv_proof_pause_ms }}ms"
# With the process ID of ansible-playbook, the clients end together with it.
_elastickv_proof_local_flags: "{{ ['--pid', lookup('ansible.builtin.pipe', 'ps -o ppid= -p $PPID') | trim] + _elastickv_proof_authority }}"
