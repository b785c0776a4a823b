---
# The container is elastickv-jobs, the data are in /var/lib/elastickv-jobs, and so on.
elastickv_cluster_name: jobs

# No other cluster on these machines may have one of these four ports.
elastickv_raft_port: 50151
elastickv_redis_port: 6479
elastickv_dynamo_port: 8100
elastickv_metrics_address: 127.0.0.1:9190

# Without a limit, a node counts on all memory of its machine. Give the other clusters a limit, too.
elastickv_node_memory: 2g

ansible_user: admin
ansible_become: true
ansible_ssh_extra_args: -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=3

# Each cluster may run another release.
elastickv_image_source: archive
elastickv_image_archive: /path/to/dist/elastickv-0.8.0-amd64.tar.gz

# These rules apply only to the ports of this cluster.
elastickv_firewall_enabled: true
elastickv_firewall_admin_networks: [10.0.0.0/28]
elastickv_firewall_client_networks: [10.0.1.0/24]

# All clusters of a machine share its Docker engine, so their inventories must not contradict each other here.
elastickv_docker_engine_options:
  live-restore: true

# The secrets are in vault.yml. Without it, the playbooks stop with an error. For a cluster without credentials, delete these lines.
elastickv_redis_password: "{{ vault_elastickv_redis_password }}"
elastickv_redis_previous_passwords: "{{ vault_elastickv_redis_previous_passwords | default([]) }}"
