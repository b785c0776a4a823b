---
elastickv_backup_previous_password: ""
elastickv_backup_environment: {}
elastickv_backup_restic_options: []
elastickv_backup_calendar: "*-*-* 04:00:00"
elastickv_backup_verify_calendar: "*-*-* 07:00:00"
elastickv_backup_delay_seconds: 900
elastickv_backup_verify_delay_seconds: 3600
elastickv_backup_keep: [--keep-within=2d, --keep-daily=7, --keep-weekly=5, --keep-monthly=12]
elastickv_backup_scratch_path: "{{ _elastickv_scratch }}/elastickv{{ _elastickv_suffix }}-verify"
elastickv_backup_archive_path: ""
elastickv_backup_archive_days: 7
elastickv_backup_archive_seconds: null
elastickv_backup_stall_seconds: 420
elastickv_backup_take_over: false
_elastickv_backup_timers: true
_elastickv_backup_surveyed_archive: "{{ elastickv_backup_archive_path | trim }}"
