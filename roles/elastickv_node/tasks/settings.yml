---
- name: Apply the settings that the cluster stores
  vars:
    # The status has no format version in check mode while no node runs.
    __elastickv_node_before_finalize: "{{ 0 < (_elastickv_status | default({})).format_version | default(0) < 4 }}"
  when: elastickv_json_and_search is not none
  block:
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
      when: not __elastickv_node_before_finalize | bool
      run_once: true

    # This is no error, because `finalize` comes after the run that upgrades the nodes.
    - name: Say what JSON and search need
      ansible.builtin.debug:
        msg: >-
          Warning: JSON and search stay off, because elastickv_json_and_search needs format version 4. When all nodes run 0.4.0 or
          newer, run `docker exec {{ elastickv_container_name }} /app finalize` on {{ inventory_hostname }} (docs/upgrades.md), and then
          {{ _elastickv_ansible }} elastickv.cluster.site
      when: __elastickv_node_before_finalize | bool and elastickv_json_and_search | bool
      run_once: true
