---
# Both programs have the same options. The nodes only need the certificate of the client with --tlsAuthClients.
_elastickv_verify_files: "{{ _elastickv_tls_path if _elastickv_processes else '/run/tls' }}"
_elastickv_verify_certificates: >-
  {{ ['--cacert', _elastickv_authority ~ '/ca.crt'] if elastickv_verify_host and not _elastickv_processes else
  ['--cacert', _elastickv_verify_files ~ '/ca.crt', '--cert', _elastickv_verify_files ~ '/node.crt', '--key', _elastickv_verify_files ~ '/node.key'] }}
