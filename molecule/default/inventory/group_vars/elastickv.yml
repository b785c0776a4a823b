---
elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"
elastickv_json_and_search: true
