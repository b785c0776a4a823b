---
# upgrade.yml creates this file where an operator would edit the inventory. Without that step, the cluster begins with the new release.
elastickv_image: "molecule-elastickv:{{ 'built' if (molecule_build ~ '/upgraded') is exists or 'upgrade' in molecule_skipped_steps else 'released' }}"
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/upgrades/*.tar.gz') | first }}"

# settings.yml creates this file where an operator would edit the inventory.
vault_elastickv_redis_password: "{{ 'new-one' if (molecule_build ~ '/password-changed') is exists else 'only-for-molecule' }}"

# Up to seven machines share the processor with the clients.
elastickv_proof_pause_ms: 120
