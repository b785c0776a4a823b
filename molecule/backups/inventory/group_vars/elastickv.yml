---
elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"

# archive.yml creates this file where an operator would edit the inventory.
elastickv_tls: "{{ (molecule_build ~ '/tls-on') is exists }}"
elastickv_extra_flags: {tlsNodeName: backups.elastickv, grpcTrustMembers: false}

elastickv_metrics_address: "{{ ansible_host }}:9090"
elastickv_metrics_token: only-for-molecule
elastickv_firewall_monitoring_networks: ["{{ hostvars['watcher'].ansible_host }}/32"]

elastickv_backup_repository: /srv/shared/restic
elastickv_backup_password: only-for-molecule
elastickv_backup_delay_seconds: 15
elastickv_backup_verify_delay_seconds: 15
elastickv_backup_archive_path: /srv/shared/archive
