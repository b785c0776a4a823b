---
_elastickv_node_command: >-
  {{ _elastickv_node | elastickv.cluster._elastickv_command(_elastickv_nodes, _elastickv_node_tls, _elastickv_node_bootstrap, _elastickv_processes) }}
_elastickv_node_environment: "{{ elastickv_node_environment | elastickv.cluster._elastickv_texts }}"
_elastickv_node_memory: "{{ elastickv_node_memory | elastickv.cluster._elastickv_bytes }}"
_elastickv_node_secrets_volume: "{{ elastickv_config_path }}/secrets:/run/secrets:ro"
_elastickv_node_volumes: >-
  {{ [elastickv_data_path ~ ':/var/lib/elastickv'] + ([_elastickv_node_secrets_volume] if _elastickv_secrets.files else [])
  + ([_elastickv_tls_path ~ ':/run/tls:ro'] if _elastickv_node_tls != 'off' else []) }}
# A running cluster begins or ends to use TLS in several steps. Missing nodes are started with the mode of the first one.
_elastickv_node_tls_steps: "{{ groups['elastickv'] | elastickv.cluster._elastickv_tls_plan(_elastickv_facts, _elastickv_tls_mode) }}"
_elastickv_node_starting: "{{ _elastickv_decision.start }}"
_elastickv_node_founder: "{{ _elastickv_decision.bootstrap | default(false) and inventory_hostname == _elastickv_voters[0].host }}"
# The role elastickv_docker_engine does not restart an engine on which a node runs.
_elastickv_node_restarts_engine: >-
  {{ _elastickv_host.docker_outdated and _elastickv_keeps_machine and elastickv_docker_engine_options | default({}) | length > 0
  and _elastickv_host.systemd and 'docker' not in ansible_skip_tags }}
# The role elastickv_encryption has left the directories that have files, because the node must stop for their encryption.
_elastickv_node_awaits_encryption: "{{ _elastickv_encryption_result.pending | default([]) | length > 0 }}"
