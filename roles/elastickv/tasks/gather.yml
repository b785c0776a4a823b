---
- name: Gather the facts of the host
  elastickv.cluster.elastickv_host:
    id: "{{ elastickv_id }}"
    data_path: "{{ elastickv_data_path }}"
    user_id: "{{ omit if _elastickv_processes else elastickv_user_id }}"
    marker: "{{ _elastickv_marker }}"
    container: "{{ elastickv_container_name }}"
    image: "{{ elastickv_image }}"
    names: "{{ _elastickv_nodes | map(attribute='address') | list + _elastickv_endpoint_addresses }}"
    files:
      archive: "{{ elastickv_image_staging_path | default('/var/tmp/elastickv' ~ _elastickv_suffix ~ '-image') }}.sha256"
      authorities: "{{ _elastickv_tls_path }}/ca.crt"
      certificate: "{{ _elastickv_tls_path }}/node.crt"
      encrypted: "{{ elastickv_config_path }}/encrypted"
      firewall: "{{ _elastickv_firewall_file }}"
      former_members: "{{ _elastickv_former_members_file }}"
      playbooks: "{{ elastickv_data_path }}/playbooks.json"
      restore: "{{ _elastickv_restore_record_file }}"
      timer: /etc/systemd/system/elastickv{{ _elastickv_suffix }}-backup-create.timer
    paths:
      elastickv_data_path: "{{ elastickv_data_path }}"
      elastickv_config_path: "{{ elastickv_config_path }}"
    own_containers: "{{ [] if _elastickv_processes else _elastickv_nodes | map(attribute='container') | list + [elastickv_container_name] }}"
    cluster_name: "{{ _elastickv_name if _elastickv_exclusive else omit }}"
    endpoints: "{{ dict(_elastickv_node.items() | selectattr(0, 'in', ['raft', 'redis', 'dynamo'])) if _elastickv_probe else {} }}"
    ask_credentials: "{{ inventory_hostname | elastickv.cluster._elastickv_apis_to_ask if _elastickv_probe else [] }}"
    tls_path: "{{ _elastickv_tls_path }}"
    peers: "{{ dict(_elastickv_addresses.items() | rejectattr(0, 'in', _elastickv_excluded + [elastickv_id])) if _elastickv_probe else {} }}"
    measure_disk: "{{ _elastickv_probe and not ansible_check_mode }}"
    optional: "{{ _elastickv_optional }}"
    lock: "{{ {'name': elastickv_data_path ~ ' ' ~ _elastickv_node.raft, 'force': elastickv_unlock} if _elastickv_exclusive else omit }}"
  register: _elastickv_host
