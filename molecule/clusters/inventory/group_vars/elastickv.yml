---
# The first cluster. ../../jobs replaces some of these values for the second one.
elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"
elastickv_redis_password: "{{ vault_elastickv_redis_password }}"
elastickv_node_memory: 1g
elastickv_firewall_enabled: true
elastickv_drain_seconds: 2

elastickv_metrics_address: "{{ ansible_host }}:9090"
elastickv_metrics_token: only-for-molecule

elastickv_backup_repository: /srv/shared/restic
elastickv_backup_password: only-for-molecule

# Six nodes, their archivers and two playbooks share the processor with the clients. No request may fail, but one may be slow.
elastickv_proof_pause_ms: 120
elastickv_proof_max_write_seconds: 10
elastickv_proof_max_read_seconds: 10
