---
# The CA that issues the certificates comes first.
_elastickv_certificates_directories: >-
  {{ [_elastickv_authority] + elastickv_certificates_trusted | elastickv.cluster._elastickv_names | map('elastickv.cluster._elastickv_local_path') | list }}
_elastickv_certificates_files: "{{ _elastickv_certificates_directories | map('regex_replace', '$', '/ca.crt') | list }}"
_elastickv_certificates_authorities: "{{ query('ansible.builtin.file', *_elastickv_certificates_files) | join('\n') ~ '\n' }}"
# The last two names are for SSH tunnels.
_elastickv_certificates_names: >-
  {{ (['DNS:' ~ elastickv_id, 'DNS:' ~ _elastickv_node.tls_name, ('IP:' if elastickv_address is regex('^[0-9.]+$|:') else 'DNS:') ~ elastickv_address]
  + elastickv_certificates_names | elastickv.cluster._elastickv_names + groups | elastickv.cluster._elastickv_endpoint_certificate_names(hostvars)
  + ['DNS:localhost', 'IP:127.0.0.1']) | unique }}
# The Redis address of the running node. The inventory may have another one already.
_elastickv_certificates_listener: "{{ _elastickv_host.container.arguments[_elastickv_host.container.arguments.index('--redisAddress') + 1] }}"
_elastickv_certificates_outdated: "{{ __elastickv_certificates_served.cert | trim != __elastickv_certificates_issued.certificate | trim }}"
