---
# The present certificate, and the authorities that the node trusts now. Empty on a new host.
_elastickv_certificates_present: "{{ __elastickv_certificates_read.results | map(attribute='content', default='') | map('b64decode') | list }}"
# The authority that issues the certificates comes first.
_elastickv_certificates_files: "{{ ([elastickv_tls_authority] + elastickv_certificates_trusted) | map('regex_replace', '$', '/ca.crt') | list }}"
_elastickv_certificates_authorities: "{{ query('ansible.builtin.file', *_elastickv_certificates_files) | join('\n') ~ '\n' }}"
_elastickv_certificates_names: >-
  {{ ['DNS:' ~ elastickv_id, 'DNS:' ~ _elastickv_node.tls_name,
  ('IP:' if elastickv_address is regex('^[0-9.]+$|:') else 'DNS:') ~ elastickv_address] + elastickv_certificates_names }}
