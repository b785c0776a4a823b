---
argument_specs:
  main:
    short_description: Back up the cluster with restic, and verify the backups
    description:
      - Every machine has two systemd timers. The first machine whose node works makes the backup, and the others notice this. In
        the same way, the newest backup is restored beside a running node and verified. The metric
        C(elastickv_backup_verified_timestamp_seconds) of all nodes shows its time.
      - restic encrypts and compresses the backups, and removes old ones. The repository is created if it does not exist.
        If it has no verified backup, one is made and verified at once.
      - When C(elastickv_backup_repository) is set, site.yml keeps the timers and the archive up to date, too.
    options:
      elastickv_backup_repository:
        type: str
        required: true
        description: >-
          Repository of restic, which all machines reach, such as C(s3:https://s3.example.com/backups) or
          C(sftp:backup@10.0.9.1:/srv/elastickv).
      elastickv_backup_password:
        type: str
        required: true
        description: Password that encrypts the repository. Without it, the backups are lost.
      elastickv_backup_previous_password:
        type: str
        default: ""
        description: The password before a change of C(elastickv_backup_password). Remove it when playbooks/backup.yml has succeeded for all machines.
      elastickv_backup_environment:
        type: dict
        default: {}
        description: Further variables for restic, such as C(AWS_ACCESS_KEY_ID) and C(AWS_SECRET_ACCESS_KEY).
      elastickv_backup_restic_options:
        type: list
        elements: str
        default: []
        description: Options for every call of restic, such as C(--limit-download=50000). Each item is split into words as a shell would do.
      elastickv_backup_calendar:
        type: str
        default: "*-*-* 04:00:00"
        description: >-
          When backups are made (C(OnCalendar) in systemd.time), in the time zone of each machine. A time from 23:00 to 03:59 may be skipped on
          the day on which daylight saving time begins.
      elastickv_backup_verify_calendar:
        type: str
        default: "*-*-* 07:00:00"
        description: When the newest backup is verified.
      elastickv_backup_delay_seconds:
        type: int
        default: 900
        description: How long each machine waits for the one before it in the inventory. It waits longer while that one still works.
      elastickv_backup_verify_delay_seconds:
        type: int
        default: 3600
        description: The same for the verification, which takes longer.
      elastickv_backup_keep:
        type: list
        elements: str
        default: [--keep-within=2d, --keep-daily=7, --keep-weekly=5, --keep-monthly=12]
        description: >-
          Options of C(restic forget), which say how many backups are kept. Without C(--keep-within), a backup that is made after a mistake
          replaces the good one of the same day.
      elastickv_backup_scratch_path:
        type: path
        description: >-
          Directory for the restored data during the verification. It needs space for all data. The default is
          C(elastickv-verify), or C(elastickv-NAME-verify) in a cluster with a name, below C(elastickv_scratch_path). It cannot be set with encryption.
      elastickv_backup_archive_path:
        type: str
        default: ""
        description: >-
          Where every change is archived, so that the data of any second can be restored. Either in object storage, such as
          C(s3:https://s3.example.com/backups/archive), with the password and the environment of the backups; or in a directory on a file
          system that all machines share and that does not fail with them, such as NFS. If empty, there is no archive.
      elastickv_backup_archive_seconds:
        type: int
        description: >-
          The longest time that playbooks/backup.yml waits until the archive has its first backup and is up to date. If it is not set,
          the playbook fails after 15 minutes in which no backup has made progress.
      elastickv_backup_archive_days:
        type: int
        default: 7
        description: How many days the archive goes back.
      elastickv_backup_stall_seconds:
        type: int
        default: 420
        description: >-
          A backup or a verification fails, and is reported, when it makes no progress for this time. Use at least 60, and more than 300 if restic
          is to repeat a stuck request first.
      elastickv_backup_take_over:
        type: bool
        default: false
        description: >-
          Let this cluster take over a repository and an archive that another cluster has used, although it does not have the data of that
          cluster. Only give it with C(-e), for one run.
  survey:
    short_description: List the clusters that have data in the archive and the repository
    options:
      _elastickv_backup_surveyed_archive: {type: str, description: The location of the archive.}
  guard:
    short_description: Check that no other cluster uses the archive or the repository
    options: {}
  rotate:
    short_description: Apply the password and the access keys of the backups
    options: {}
  remove:
    short_description: Remove the timers and settings for backups
    description: The role elastickv_cleanup calls this. The repository with the backups is kept.
    options: {}
  update:
    short_description: Adapt the timers and the archive to the cluster, without making a backup
    options:
      _elastickv_backup_timers: {type: bool, description: Whether the timers are changed.}
  archive_access:
    short_description: Write the password and the access keys of an archive in object storage for a container
    options:
      _elastickv_archive_access: {type: path, required: true, description: The directory for the files.}
  restic:
    short_description: Install restic, and write its settings
    options: {}
