---
# The authority that issues the certificates comes first.
_elastickv_certificates_directories: >-
  {{ [_elastickv_authority] + elastickv_certificates_trusted | elastickv.cluster.elastickv_names | map('elastickv.cluster.elastickv_local_path') | list }}
_elastickv_certificates_files: "{{ _elastickv_certificates_directories | map('regex_replace', '$', '/ca.crt') | list }}"
_elastickv_certificates_authorities: "{{ query('ansible.builtin.file', *_elastickv_certificates_files) | join('\n') ~ '\n' }}"
_elastickv_certificates_names: >-
  {{ ['DNS:' ~ elastickv_id, 'DNS:' ~ _elastickv_node.tls_name, ('IP:' if elastickv_address is regex('^[0-9.]+$|:') else 'DNS:') ~ elastickv_address]
  + elastickv_certificates_names | elastickv.cluster.elastickv_names }}
