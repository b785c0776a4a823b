---
# The files with the secrets, in this directory on the host and in /run/secrets in the container.
_elastickv_node_secrets: "{{ elastickv_config_path }}/secrets"
_elastickv_node_redis_passwords: "{{ [elastickv_redis_password] + elastickv_redis_previous_passwords if elastickv_redis_password else [] }}"
_elastickv_node_access_keys: "{{ elastickv_dynamo_credentials | dictsort | map('join', ' ') | list }}"
# Ansible understands the escape sequence only in double quotes.
_elastickv_node_secret_files: "{{ {'redis-password': _elastickv_node_redis_passwords | join('\n'),
  'dynamo-credentials': _elastickv_node_access_keys | join('\n'),
  'grpc-tokens': elastickv_grpc_tokens | dictsort | map('join', ' ') | join('\n'),
  'metrics-token': elastickv_metrics_token} | dict2items | selectattr('value') | items2dict }}"
_elastickv_node_settings:
  data_dir: /var/lib/elastickv
  redis_map: "{{ (_elastickv_nodes | elastickv.cluster.elastickv_raft_map('redis')) if elastickv_raft_redis_map == 'auto' else elastickv_raft_redis_map }}"
  dynamo_map: "{{ (_elastickv_nodes | elastickv.cluster.elastickv_raft_map('dynamo')) if elastickv_raft_dynamo_map == 'auto' else elastickv_raft_dynamo_map }}"
  members: "{{ _elastickv_nodes | elastickv.cluster.elastickv_member_list }}"
  metrics_address: "{{ elastickv_metrics_address }}"
  password_file: "{{ '/run/secrets/redis-password' if elastickv_redis_password else '' }}"
  credentials_file: "{{ '/run/secrets/dynamo-credentials' if elastickv_dynamo_credentials else '' }}"
  tokens_file: "{{ '/run/secrets/grpc-tokens' if elastickv_grpc_tokens else '' }}"
  token_file: "{{ '/run/secrets/metrics-token' if elastickv_metrics_token else '' }}"
  tls: "{{ _elastickv_node_tls }}"
  client_networks: "{{ elastickv_firewall_client_networks | default([]) }}"
  extra: "{{ elastickv_extra_flags | combine({'drainTime': elastickv_drain_seconds ~ 's'} if elastickv_drain_seconds | int else {}) }}"
_elastickv_node_secrets_volume: "{{ _elastickv_node_secrets }}:/run/secrets:ro"
_elastickv_node_volumes: >-
  {{ [elastickv_data_path ~ ':/var/lib/elastickv'] + ([_elastickv_node_secrets_volume] if _elastickv_node_secret_files else [])
  + ([_elastickv_tls_path ~ ':/run/tls:ro'] if _elastickv_node_tls != 'off' else []) }}
# A running cluster begins or ends to use TLS in several steps. Missing nodes are started with the mode of the first one.
_elastickv_node_tls_steps: "{{ groups['elastickv'] | elastickv.cluster.elastickv_tls_steps(hostvars, _elastickv_tls_mode) }}"
_elastickv_node_tls: "{{ (__elastickv_node_tls_step | default(_elastickv_node_tls_steps | first))[inventory_hostname] }}"
# The nodes are started in the order of the guide: the first node, then enough nodes for a quorum, then the others.
_elastickv_node_phases:
  - "{{ groups['elastickv'][:1] }}"
  - "{{ groups['elastickv'][1 : _elastickv_quorum | int] }}"
  - "{{ groups['elastickv'][_elastickv_quorum | int :] }}"
# IDs of the nodes that did not answer or had a problem when this role began.
_elastickv_node_broken: >-
  {{ _elastickv_status.silent
  + (_elastickv_status.nodes | selectattr('problem', 'defined') | selectattr('problem') | map(attribute='id')) }}
