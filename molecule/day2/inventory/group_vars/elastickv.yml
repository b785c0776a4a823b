---
# upgrade.yml creates this file where an operator would edit the inventory.
elastickv_image: "molecule-elastickv:{{ 'built' if (molecule_build ~ '/upgraded') is exists else 'released' }}"
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/upgrades/*.tar.gz') | first }}"

# Until the upgrade is finalized, site.yml only warns about this.
elastickv_json_and_search: true

# settings.yml creates this file where an operator would edit the inventory.
vault_elastickv_redis_password: "{{ 'new-one' if (molecule_build ~ '/password-changed') is exists else 'only-for-molecule' }}"

# Up to seven machines share the processor with the clients.
elastickv_proof_pause_ms: 120
