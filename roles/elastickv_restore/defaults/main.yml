---
elastickv_restore_cluster_id: ""
elastickv_restore_file: ""
elastickv_restore_snapshot: ""
elastickv_restore_archive: ""
elastickv_restore_to: ""
elastickv_restore_as_of: ""
elastickv_restore_source: ""
elastickv_restore_rehearsal: false
_elastickv_restore_playbook: restore
