---
ansible_user: admin
ansible_become: true

elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"
elastickv_redis_password: "{{ vault_elastickv_redis_password }}"
# With these settings, site.yml must also install nftables, and restart the engine that the package has started.
elastickv_firewall_enabled: true
elastickv_docker_engine_options:
  live-restore: true
