---
argument_specs:
  main:
    short_description: Replace the data of a cluster by a backup
    description:
      - Restores the backup on the first host, stops all nodes, moves their data to C(aside-<time>) in the data directory, and starts
        the first node, which begins a new cluster. playbooks/restore.yml also sets the machines up, and adds the other nodes.
      - Exactly one of C(elastickv_restore_file), C(elastickv_restore_snapshot) and C(elastickv_restore_archive) must be set. With
        C(elastickv_backup_archive_path) in the inventory, C(elastickv_restore_to) alone is enough.
    options:
      elastickv_restore_cluster_id:
        type: str
        default: ""
        description: >-
          ID of the cluster whose data is replaced (playbooks/status.yml shows it), or several with commas. A restore on empty machines
          needs none.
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
        description: Directory of C(elastickv archive) on the first host, or its place in object storage (C(s3:…)).
      elastickv_restore_to:
        type: str
        default: ""
        description: >-
          With an archive, the time of the data, such as C(2026-12-17 14:05:00) in UTC, C(2026-12-17 15:05 +01:00) or C(10 minutes ago).
          It may be a time before an earlier restore. The default is the newest data.
      elastickv_restore_as_of:
        type: str
        default: ""
        description: >-
          Read the archive as it was at this time, such as C(2026-12-17T14:05:00Z), before somebody deleted or overwrote it. The bucket
          must have versioning. The repository is not read then.
      elastickv_restore_source:
        type: str
        default: ""
        description: For playbooks/recover.yml, the data to use instead of the newest. A host, C(archive), C(backup), or the ID of a cluster.
      elastickv_restore_rehearsal:
        type: bool
        default: false
        description: >-
          Restore onto spare machines, which only read the repository and the archive, also in later runs of other playbooks. Machines
          with the data of a real cluster are refused.
      _elastickv_restore_playbook: {type: str, choices: [restore, recover], description: Whether to use the given data or the newest.}
  recover:
    short_description: Continue a cluster that has lost its quorum for ever
    description:
      - Shows what the reachable hosts, the archive and the repository have. With the ID of the cluster, a new cluster begins with the
        newest of these data. playbooks/recover.yml then adds the other nodes.
  check:
    short_description: Check what would be replaced
  replace:
    short_description: Begin a new cluster with other data
  finish:
    short_description: Report the result
