---
elastickv_cluster_name: ""
elastickv_id: "{{ inventory_hostname }}"
elastickv_address: "{{ ansible_host | default(inventory_hostname) }}"
elastickv_raft_port: 50051
elastickv_redis_port: 6379
elastickv_dynamo_port: 8000
elastickv_metrics_address: ""
elastickv_metrics_token: ""
elastickv_machine: "{{ inventory_hostname }}"
elastickv_zone: ""
elastickv_leader_zones: []
elastickv_learner: false
elastickv_container_name: elastickv{{ _elastickv_suffix }}
elastickv_data_path: /var/lib/elastickv{{ _elastickv_suffix }}
elastickv_config_path: /etc/elastickv{{ _elastickv_suffix }}
elastickv_image: localhost/elastickv:0.8.0
elastickv_redis_password: ""
elastickv_redis_previous_passwords: []
elastickv_dynamo_credentials: {}
elastickv_grpc_tokens: {}
elastickv_protected_mode: true
elastickv_json_and_search: null
elastickv_tls: false
elastickv_tls_required: true
elastickv_tls_authority: "{{ inventory_dir }}/authority{{ _elastickv_suffix }}"
elastickv_encryption_key: ""
elastickv_encryption_previous_key: ""
elastickv_encryption_key_command: ""
elastickv_scratch_path: "{{ elastickv_data_path | normpath | dirname if _elastickv_encrypted else '/var/tmp' }}"
elastickv_user_id: 10001
elastickv_gate_seconds: null
elastickv_gate_stable_seconds: 2
elastickv_raft_redis_map: ""
elastickv_raft_dynamo_map: ""
elastickv_extra_flags: {}
elastickv_drain_seconds: 0
elastickv_replace: []
elastickv_remove: []
elastickv_remove_protection: []
elastickv_rejoin_host: ""
elastickv_proof: false
elastickv_unlock: false
elastickv_node_log_driver: local
# With hash_behaviour = merge, Ansible would add a mapping to the options of the inventory. It does not add an expression.
elastickv_node_log_options: "{{ {'max-size': '10m', 'max-file': '5'} }}"

# The inputs of the entry points. Only roles and playbooks set them.
_elastickv_gathered: false
_elastickv_processes: false
_elastickv_restic_file: "{{ elastickv_config_path }}/backup.env"
_elastickv_probe: false
_elastickv_exclusive: false
_elastickv_optional: false
_elastickv_guarded: all
_elastickv_seen: {}
_elastickv_avoid: []
_elastickv_gone: []
_elastickv_table: false
_elastickv_absent: []
_elastickv_learners: "{{ _elastickv_nodes | selectattr('learner') | map(attribute='id') | list }}"
_elastickv_wait_seconds: "{{ _elastickv_gate_seconds }}"
_elastickv_patient: "{{ elastickv_gate_seconds is none }}"
_elastickv_stable_seconds: "{{ elastickv_gate_stable_seconds }}"
_elastickv_scale: false
_elastickv_restore_step: ""
_elastickv_replace: "{{ elastickv_replace }}"
