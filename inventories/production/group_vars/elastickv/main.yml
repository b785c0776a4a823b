---
# Copy this inventory, and change:
# - the addresses in hosts.yml and in ../elastickv_endpoint/main.yml
# - the SSH user in ../all/main.yml
# - the image, the networks and the bucket below; the admin networks must contain the controller
# - the receiver of the alerts in ../elastickv_monitoring/main.yml
# Create vault.yml as docs/production.md shows; vault.yml.example lists its variables. Then run site.yml, backup.yml and monitoring.yml.
elastickv_image_source: registry
elastickv_image: registry.example.com/elastickv@sha256:0000000000000000000000000000000000000000000000000000000000000000

# All connections use TLS (docs/tls.md). The CA is created in the directory `authority` beside this inventory; keep a copy of it.
elastickv_tls: true

elastickv_firewall_enabled: true
elastickv_firewall_admin_networks: [10.0.0.0/28]
elastickv_firewall_client_networks: [10.0.1.0/24]
elastickv_firewall_monitoring_networks: [10.0.2.9/32]
elastickv_metrics_address: "{{ ansible_host }}:9090"

# The containers keep running while Docker is restarted or upgraded.
elastickv_docker_engine_options:
  live-restore: true

# A stopping node tells the endpoint in time.
elastickv_drain_seconds: 2

# A backup every night, and an archive of every change. Each cluster needs its own two prefixes. Turn on versioning for the bucket, and
# give the access key the policy of docs/object-storage.md, so that a stolen key cannot destroy the archive.
elastickv_backup_repository: s3:https://s3.eu-west-1.amazonaws.com/example-backups/production/restic
elastickv_backup_archive_path: s3:https://s3.eu-west-1.amazonaws.com/example-backups/production/archive

# The secrets are in vault.yml. Without it, the playbooks stop with an error.
elastickv_redis_password: "{{ vault_elastickv_redis_password }}"
elastickv_redis_previous_passwords: "{{ vault_elastickv_redis_previous_passwords | default([]) }}"
elastickv_dynamo_credentials: "{{ vault_elastickv_dynamo_credentials }}"
elastickv_grpc_tokens: "{{ vault_elastickv_grpc_tokens }}"
elastickv_metrics_token: "{{ vault_elastickv_metrics_token }}"
elastickv_backup_password: "{{ vault_elastickv_backup_password }}"
elastickv_backup_environment: "{{ vault_elastickv_backup_environment }}"
