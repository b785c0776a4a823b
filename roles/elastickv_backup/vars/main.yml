---
_elastickv_backup_program: /usr/local/sbin/elastickv-backup
_elastickv_backup_units: /etc/systemd/system/elastickv-backup
_elastickv_backup_options: >-
  {{ ['--container=' ~ elastickv_container_name, '--address=' ~ _elastickv_node.raft, '--scratch=' ~ elastickv_backup_scratch_path]
  + (['--tls=' ~ _elastickv_node | elastickv.cluster.elastickv_tls_client | join(' ')] if _elastickv_tls_mode != 'off' else [])
  + elastickv_backup_keep | elastickv.cluster.elastickv_names | map('regex_replace', '^', '--keep=') | list }}
