---
argument_specs:
  main:
    short_description: Replace the data of a cluster by a backup
    description:
      - Stops all nodes, moves their data to C(aside-<time>) in the data directory, restores the backup on the first host and starts
        its node, which begins a new cluster. playbooks/restore.yml then adds the other nodes.
      - Exactly one of C(elastickv_restore_file), C(elastickv_restore_snapshot) and C(elastickv_restore_archive) must be set. With
        C(elastickv_backup_archive_path) in the inventory, C(elastickv_restore_to) alone is enough.
    options:
      elastickv_restore_cluster_id:
        type: str
        default: ""
        description: ID of the cluster whose data is replaced (playbooks/status.yml shows it). Empty if the hosts have no data.
      elastickv_restore_file:
        type: str
        default: ""
        description: Path of a backup on the controller.
      elastickv_restore_snapshot:
        type: str
        default: ""
        description: >-
          ID of a backup in the repository of the role elastickv_backup, or C(latest).
      elastickv_restore_archive:
        type: str
        default: ""
        description: Directory of C(elastickv archive) on the first host, for example on a shared file system.
      elastickv_restore_to:
        type: str
        default: ""
        description: >-
          With an archive, the time of the data, such as C(2026-12-17 14:05:00) in UTC, C(2026-12-17 15:05 +01:00) or C(10 minutes ago).
          It may be a time before an earlier restore. The default is the newest data.
  recover:
    short_description: Continue a cluster that has lost its quorum for ever
    description:
      - Shows what the reachable hosts have. With the ID of the cluster, the node with the newest data begins a new cluster with
        everything that it has. playbooks/recover.yml then adds the other nodes.
    options:
      elastickv_restore_cluster_id:
        type: str
        default: ""
        description: ID of the cluster that has lost its quorum. Without it, nothing is changed.
