---
- name: Write the secrets
  vars:
    __elastickv_node_owner: {owner: "{{ _elastickv_owner }}"}
    __elastickv_node_directory: {path: "{{ elastickv_config_path }}/secrets", state: directory, mode: "{{ '0700' if _elastickv_processes else '0500' }}"}
    __elastickv_node_files: "{{ _elastickv_secrets.files | dict2items(key_name='path', value_name='content') | map('combine', {'mode': '0400'}) | list }}"
  # The node sees the whole directory, so it also sees files that were replaced.
  elastickv.cluster.elastickv_files:
    files: "{{ ([__elastickv_node_directory] + __elastickv_node_files) | map('combine', __elastickv_node_owner) | list }}"
  when: _elastickv_secrets.files | length > 0
  no_log: true
  register: __elastickv_node_written
