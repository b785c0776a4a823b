---
_elastickv_backup_units: /etc/systemd/system/elastickv{{ _elastickv_suffix }}-backup
_elastickv_backup_settings: "{{ inventory_hostname | elastickv.cluster._elastickv_restic_settings }}"
_elastickv_backup_options: >-
  {{ ['--container=' ~ elastickv_container_name, '--address=' ~ _elastickv_node.raft, '--scratch=' ~ elastickv_backup_scratch_path]
  + (['--tls=' ~ _elastickv_node | elastickv.cluster._elastickv_tls_client | join(' ')] if _elastickv_tls_mode != 'off' else [])
  + elastickv_backup_keep | elastickv.cluster._elastickv_names | map('regex_replace', '^', '--keep=') | list }}
_elastickv_backup_archive_in_bucket: "{{ elastickv_backup_archive_path | elastickv.cluster._elastickv_in_bucket }}"
_elastickv_backup_archive_files: "{{ elastickv_config_path }}/archive"
_elastickv_backup_archive_command: >-
  {{ ['docker', 'run', '--rm', '--pull=never', '--network=host', '--read-only', '--cap-drop=ALL', '--no-healthcheck',
  '--user=%s:%s' % (elastickv_user_id, elastickv_user_id), '--volume=' ~ _elastickv_archive_access ~ ':/run/archive:ro',
  '--env-file=' ~ _elastickv_archive_access ~ '/environment', elastickv_image, 'archive', elastickv_backup_archive_path | trim] }}
# These settings are variables, because the program of an earlier release would refuse them as options.
_elastickv_backup_command: >-
  {{ _elastickv_with_restic + ['--setenv=ELASTICKV_BACKUP_STALL_SECONDS=' ~ elastickv_backup_stall_seconds | int,
  '--setenv=ELASTICKV_BACKUP_REPLACES=' ~ _elastickv_backup_replaces, _elastickv_backup_program] }}
_elastickv_backup_replaces: >-
  {{ 'any' if elastickv_backup_take_over | bool else _elastickv_facts | elastickv.cluster._elastickv_replaced_clusters | join(',') }}
_elastickv_backup_take_charge: "{{ _elastickv_backup_command + ['take-charge'] + _elastickv_backup_options }}"
