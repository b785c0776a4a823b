---
- name: Check that the cluster loses no protection
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: protections
    rolespec_validate: false
  vars:
    _elastickv_guarded: node

- name: Record the protections, for the time when the node has no container
  vars:
    __elastickv_node_protections: "{{ inventory_hostname | elastickv.cluster._elastickv_node_protections }}"
    # The directory of a process is on the controller, and has its secrets and its data.
    __elastickv_node_ignored: {path: "{{ elastickv_config_path }}/.gitignore", content: "*\n"}
  elastickv.cluster.elastickv_files:
    files: >-
      {{ [{'path': elastickv_config_path, 'state': 'directory'},
      {'path': elastickv_config_path ~ '/protections', 'content': __elastickv_node_protections | join(' ') ~ '%c' % 10}]
      + ([__elastickv_node_ignored] if _elastickv_processes else []) }}
  when: (__elastickv_node_protections + _elastickv_host.protections | default([])) | length > 0 or _elastickv_processes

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
