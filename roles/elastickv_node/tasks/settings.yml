---
- name: Turn JSON and search on or off
  elastickv.cluster.elastickv_config:
    name: json-and-search
    value: "{{ elastickv_json_and_search | bool | ternary('yes', 'no') }}"
    login_host: "{{ elastickv_address }}"
    login_port: "{{ elastickv_redis_port }}"
    login_password: "{{ elastickv_redis_password }}"
    ca_certs: "{{ _elastickv_tls_path ~ '/ca.crt' if _elastickv_tls_mode != 'off' else omit }}"
    client_cert_file: "{{ _elastickv_tls_path ~ '/node.crt' if _elastickv_tls_mode != 'off' else omit }}"
    client_key_file: "{{ _elastickv_tls_path ~ '/node.key' if _elastickv_tls_mode != 'off' else omit }}"
  when: elastickv_json_and_search is not none
  run_once: true
