---
# upgrade_and_restore.yml creates this file where an operator would edit the inventory.
elastickv_image: "molecule-elastickv:{{ 'built' if (molecule_build ~ '/upgraded') is exists else 'released' }}"
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/upgrades/*.tar.gz') | first }}"
vault_elastickv_redis_password: only-for-jobs
elastickv_tls: true
elastickv_tls_authority: "{{ molecule_build }}/authority-jobs"
# Without live-restore, a restart of Docker stops the nodes of both clusters.
elastickv_docker_engine_options: {}

elastickv_metrics_address: "{{ ansible_host }}:9190"
elastickv_metrics_token: only-for-jobs

elastickv_backup_repository: /srv/shared/{{ elastickv_cluster_name }}/restic
elastickv_backup_archive_path: /srv/shared/{{ elastickv_cluster_name }}/archive
elastickv_backup_password: only-for-jobs
