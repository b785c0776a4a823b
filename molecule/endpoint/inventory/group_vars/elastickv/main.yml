---
# These override hardened.yml, which is a link to the inventory `hardened`.
elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"
elastickv_firewall_admin_networks: ["{{ molecule_gateway }}/32"]
elastickv_firewall_client_networks: []

elastickv_drain_seconds: 2
# So n1 is the leader when it loses power.
elastickv_leader_zones: a
# nodes.yml creates this file to cause a rolling restart.
elastickv_node_environment: "{{ {'RESTARTED': 'yes'} if (molecule_build ~ '/restarted') is exists else {} }}"

# In production, these variables are in vault.yml.
vault_elastickv_dynamo_credentials: {molecule: only-for-molecule}
vault_elastickv_grpc_tokens: {only-for-molecule: admin}
vault_elastickv_metrics_token: only-for-molecule
