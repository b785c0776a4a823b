---
# The image contains both programs. Each node is verified from its own container.
_elastickv_verify_where: "{{ [] if elastickv_verify_host else ['docker', 'exec', '--interactive', elastickv_container_name] }}"
# Both programs have the same options. The nodes only need the certificate of the client with --tlsAuthClients.
_elastickv_verify_certificates: >-
  {{ ['--cacert', elastickv_tls_authority ~ '/ca.crt'] if elastickv_verify_host else
  ['--cacert', '/run/tls/ca.crt', '--cert', '/run/tls/node.crt', '--key', '/run/tls/node.key'] }}
# Without NO_PROXY, newer releases of grpcurl would connect through HTTPS_PROXY.
_elastickv_verify_grpcurl: >-
  {{ _elastickv_verify_where + ['env', 'NO_PROXY=*', elastickv_verify_grpcurl]
  + (_elastickv_verify_certificates if _elastickv_tls_mode != 'off' else ['-plaintext']) }}
_elastickv_verify_redis_cli: "{{ [elastickv_verify_redis_cli] + (['--tls'] + _elastickv_verify_certificates if _elastickv_tls_mode != 'off' else []) }}"
# The password comes from stdin, so that neither a process list nor -vvv shows it.
_elastickv_verify_redis: >-
  {{ _elastickv_verify_where
  + (['sh', '-c', 'IFS= read -r REDISCLI_AUTH; export REDISCLI_AUTH; exec "$0" "$@"'] if elastickv_redis_password else [])
  + _elastickv_verify_redis_cli }}
_elastickv_verify_first: "{{ _elastickv_nodes | selectattr('host', 'in', ansible_play_hosts) | first }}"
