---
ansible_user: admin
ansible_become: true

elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"
elastickv_redis_password: "{{ vault_elastickv_redis_password }}"
# The least that docs/sizing.md allows.
elastickv_node_memory: 384m
# The default, instead of the limit of the other scenarios.
elastickv_gate_seconds: null

# backup.yml creates this file where an operator would edit the inventory.
elastickv_backup_repository: "{{ '/srv/shared/restic' if (molecule_build ~ '/backups-on') is exists else '' }}"
elastickv_backup_archive_path: "{{ '/srv/shared/archive' if (molecule_build ~ '/backups-on') is exists else '' }}"
elastickv_backup_password: only-for-molecule
