---
elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"

elastickv_tls: true
elastickv_extra_flags: {tlsNodeName: disaster.elastickv, grpcTrustMembers: false}

elastickv_backup_repository: /srv/shared/restic
elastickv_backup_password: only-for-molecule
elastickv_backup_delay_seconds: 15
elastickv_backup_verify_delay_seconds: 15
elastickv_backup_archive_path: /srv/shared/archive
