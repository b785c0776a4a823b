---
elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"

elastickv_leader_zones: a, standby
# tasks/voters.yml creates this file where an operator would edit the inventory.
elastickv_learner: "{{ (elastickv_zone == 'standby') != ((molecule_build ~ '/standby-votes') is exists) }}"
elastickv_proof_pause_ms: 120
