---
# How Ansible connects to the machines.
ansible_user: admin
ansible_become: true
# Notice within 15 seconds that a machine has died, also if Ansible still has a connection to it.
ansible_ssh_extra_args: -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=3

# The playbooks copy the image to the machines. `make release` and `make image ARCHIVE=dist` write its archive, and the file
# SHA256SUMS, which must be beside it.
elastickv_image_source: archive
elastickv_image_archive: /path/to/dist/elastickv-0.8.0-amd64.tar.gz
# Or the machines pull it from your registry. Use a version or, better, a digest, so that all of them have the same image.
# elastickv_image_source: registry
# elastickv_image: registry.example.com/elastickv:0.8.0

# Networks that may connect to the nodes, in addition to the members. For drills, the admin networks must contain the controller.
elastickv_firewall_enabled: true
elastickv_firewall_admin_networks: [10.0.0.0/28]
elastickv_firewall_client_networks: [10.0.1.0/24]

# The containers keep running while Docker is restarted or upgraded.
elastickv_docker_engine_options:
  live-restore: true

# The secrets are in vault.yml. Without it, the playbooks stop with an error. For a cluster without credentials, delete these lines.
elastickv_redis_password: "{{ vault_elastickv_redis_password }}"
elastickv_redis_previous_passwords: "{{ vault_elastickv_redis_previous_passwords | default([]) }}"
elastickv_dynamo_credentials: "{{ vault_elastickv_dynamo_credentials }}"
