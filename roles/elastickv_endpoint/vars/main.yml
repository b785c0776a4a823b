---
_elastickv_endpoint_settings: "{{ inventory_hostname | elastickv.cluster._elastickv_endpoint(groups, hostvars) }}"
_elastickv_endpoint_scripts:
  endpoint.lua: "{{ lookup('ansible.builtin.file', 'endpoint.lua', rstrip=false) }}"
  status: "{{ lookup('ansible.builtin.file', 'status.py', rstrip=false) }}"

# The settings of the nodes. This host is usually not one of them.
_elastickv_endpoint_node: "{{ hostvars[groups['elastickv'] | first] }}"
_elastickv_endpoint_first: "{{ groups['elastickv_endpoint'] | first | elastickv.cluster._elastickv_endpoint(groups, hostvars) }}"
_elastickv_endpoint_uses_tls: "{{ _elastickv_endpoint_first.tls or _elastickv_endpoint_first.tls_checks }}"
_elastickv_endpoint_authority: >-
  {{ _elastickv_endpoint_node.elastickv_tls_authority
  | default(_elastickv_endpoint_node.inventory_dir ~ '/authority' ~ groups | elastickv.cluster._elastickv_inventory_suffix(hostvars))
  | elastickv.cluster._elastickv_local_path }}
_elastickv_endpoint_authority_files: >-
  {{ ([_elastickv_endpoint_authority] + _elastickv_endpoint_node.elastickv_certificates_trusted | default([])
  | elastickv.cluster._elastickv_names | map('elastickv.cluster._elastickv_local_path') | list) | map('regex_replace', '$', '/ca.crt') | list }}
_elastickv_endpoint_client_files: ["{{ _elastickv_endpoint_authority }}/endpoint.crt", "{{ _elastickv_endpoint_authority }}/endpoint.key"]
# In check mode, the files may not exist yet.
_elastickv_endpoint_authorities: >-
  {{ query('ansible.builtin.file', *_elastickv_endpoint_authority_files | select('exists'), rstrip=false) | join
  if _elastickv_endpoint_uses_tls else '' }}
_elastickv_endpoint_certificate: >-
  {{ query('ansible.builtin.file', *_elastickv_endpoint_client_files | select('exists'), rstrip=false) | join
  if _elastickv_endpoint_uses_tls else '' }}
