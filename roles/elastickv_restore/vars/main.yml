---
_elastickv_restore_path: /var/tmp/elastickv-restore
# Runs a command with the data directory of the stopped node.
_elastickv_restore_run:
  - docker
  - run
  - --rm
  - --pull
  - never
  - --network
  - none
  - --user
  - "{{ elastickv_user_id }}:{{ elastickv_user_id }}"
  - --volume
  - "{{ elastickv_data_path }}:/var/lib/elastickv"
# With -e elastickv_restore_to="2026-12-17 14:05:00", Ansible ends the value at the space and puts the rest into _raw_params.
_elastickv_restore_to: "{{ (elastickv_restore_to ~ ' ' ~ _raw_params | default('')) | trim if elastickv_restore_to else '' }}"
_elastickv_restore_archive: "{{ elastickv_restore_archive or (elastickv_backup_archive_path | default('') if elastickv_restore_to else '') }}"
