---
elastickv_tls_authority: "{{ molecule_build }}/authority"
elastickv_firewall_admin_networks: ["{{ molecule_gateway }}/32"]
elastickv_firewall_client_networks: []
# All machines share the disk and the memory of one host.
elastickv_preflight_fsync_ms: 1000
elastickv_gate_seconds: 60
elastickv_drill_seconds: 8
elastickv_drill_before_seconds: 2

# In production, these variables are in vault.yml.
vault_elastickv_redis_password: only-for-molecule
vault_elastickv_dynamo_credentials: {}
vault_elastickv_grpc_tokens: {}
