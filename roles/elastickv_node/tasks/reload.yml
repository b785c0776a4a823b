---
- name: Reload the secrets, and check that the node accepts the new secrets and refuses the old secrets
  vars:
    __elastickv_node_former: "{{ __elastickv_node_written.before | elastickv.cluster._elastickv_former_secrets(_elastickv_secrets.files) }}"
  elastickv.cluster.elastickv_access:
    reload: "{{ elastickv_container_name }}"
    host: "{{ elastickv_address }}"
    redis_port: "{{ elastickv_redis_port }}"
    dynamo_port: "{{ elastickv_dynamo_port }}"
    passwords: "{{ _elastickv_secrets.passwords }}"
    former_passwords: "{{ __elastickv_node_former.passwords }}"
    access_keys: "{{ elastickv_dynamo_credentials }}"
    former_access_keys: "{{ __elastickv_node_former.access_keys }}"
    ca_certs: "{{ _elastickv_tls_path ~ '/ca.crt' if _elastickv_tls_mode != 'off' else omit }}"
    client_cert_file: "{{ _elastickv_tls_path ~ '/node.crt' if _elastickv_tls_mode != 'off' else omit }}"
    client_key_file: "{{ _elastickv_tls_path ~ '/node.key' if _elastickv_tls_mode != 'off' else omit }}"
    wait: "{{ _elastickv_gate_seconds }}"
  when: _elastickv_secrets.files | length > 0 and not ansible_check_mode
