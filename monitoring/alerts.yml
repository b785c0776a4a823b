---
# Alerts for clusters of Elastickv. docs/runbooks.md says what to do for each of them.
#
# The rules expect that the nodes are scraped by the job "elastickv". If Prometheus monitors several clusters, their targets need the label
# "cluster". `make check` tests the rules with alerts_test.yml.
groups:
  - name: elastickv-cluster
    rules:
      - record: cluster:elastickv_voters:count
        expr: >-
          count by (cluster) (
            elastickv_raft_member_present{suffrage="voter"} and on (instance) elastickv_raft_local_state{state="leader"} == 1
          )
      # For each member that is receiving or checking a snapshot.
      - record: member:elastickv_snapshot_idle_seconds:min
        expr: >-
          min by (cluster, member_id) (
            label_replace(elastickv_long_work_idle_seconds{kind="receiving_snapshot"}, "member_id", "$1", "node_id", "(.*)")
          )
      # The leader, and the voters from which it has received a message in the last ten seconds, unless they cannot catch up or
      # are getting a snapshot.
      - record: cluster:elastickv_voters_reachable:count
        expr: >-
          1 + count by (cluster) (
            elastickv_raft_member_last_contact_seconds >= 0 < 10
            and on (instance, member_id) elastickv_raft_member_present{suffrage="voter"}
            and on (instance) elastickv_raft_local_state{state="leader"} == 1
            unless on (instance, member_id) elastickv_raft_member_stuck == 1
            unless on (cluster, member_id) member:elastickv_snapshot_idle_seconds:min
          )

      - alert: ElastickvNodeDown
        expr: up{job="elastickv"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: docs/runbooks.md#elastickvnodedown

      # A new member is not ready while it receives the data, which may take hours.
      - alert: ElastickvNodeNotReady
        expr: elastickv_ready == 0 unless on (instance) elastickv_long_work_idle_seconds{kind="receiving_snapshot"} < 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} runs, but clients cannot use it"
          runbook: docs/runbooks.md#elastickvnodenotready

      # A node that is stopped raises ElastickvNodeDown instead.
      - alert: ElastickvLinkFault
        expr: >-
          max by (cluster, source, target, cause) (elastickv_link_fault)
          and on (cluster, target) label_replace(elastickv_live, "target", "$1", "node_id", "(.*)")
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.source }} cannot reach {{ $labels.target }}: {{ $labels.cause }}"
          runbook: docs/runbooks.md#elastickvlinkfault

      # Planned restarts raise this, too. It ends after two minutes.
      - alert: ElastickvNodeRestarted
        expr: changes(process_start_time_seconds{job="elastickv"}[2m]) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.node_id }} was restarted"
          runbook: docs/runbooks.md#elastickvnoderestarted

      - alert: ElastickvNoLeader
        expr: >-
          count by (cluster) (up{job="elastickv"})
          unless on (cluster) sum by (cluster) (elastickv_raft_local_state{state="leader"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader, so requests fail
          runbook: docs/runbooks.md#elastickvnoleader

      - alert: ElastickvQuorumAtRisk
        expr: >-
          cluster:elastickv_voters_reachable:count <= floor(cluster:elastickv_voters:count / 2) + 1
          and cluster:elastickv_voters_reachable:count < cluster:elastickv_voters:count
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Only {{ $value }} voters can be reached: if another one fails, requests fail"
          runbook: docs/runbooks.md#elastickvquorumatrisk

      - alert: ElastickvLeaderChangesOften
        expr: max by (cluster) (increase(elastickv_raft_leader_changes_seen_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "The leader has changed {{ $value | humanize }} times in 15 minutes"
          runbook: docs/runbooks.md#elastickvleaderchangesoften

      - alert: ElastickvFollowerLags
        expr: >-
          (
            elastickv_raft_commit_index - on (instance) group_right () elastickv_raft_member_match_index > 5000
            or elastickv_raft_commit_index - on (instance) group_right () elastickv_raft_member_match_index
            and on (instance, member_id) elastickv_raft_member_stuck == 1
          )
          and on (instance, member_id) elastickv_raft_member_last_contact_seconds >= 0 < 10
          unless on (instance, member_id) elastickv_raft_member_present{suffrage="learner"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member_id }} is {{ $value }} log entries behind"
          runbook: docs/runbooks.md#elastickvfollowerlags

      # Also for one that does not answer: a recovery from it would lose the writes of this time. Every new member is
      # a learner while it gets its snapshot.
      - alert: ElastickvLearnerLags
        expr: >-
          elastickv_raft_member_lag_seconds > 30
          and on (instance, member_id) elastickv_raft_member_present{suffrage="learner"}
          unless on (cluster, member_id)
          (member:elastickv_snapshot_idle_seconds:min < 60 unless on (cluster, member_id) elastickv_raft_member_stuck == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The learner {{ $labels.member_id }} is {{ $value | humanizeDuration }} behind"
          runbook: docs/runbooks.md#elastickvlearnerlags

      - alert: ElastickvComparisonOverdue
        expr: max by (cluster) (elastickv_storage_comparison_overdue) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The regular comparison of the data is overdue
          runbook: docs/runbooks.md#elastickvcomparisonoverdue

      # The result of a slower voter may still make a majority.
      - alert: ElastickvDataDiffer
        expr: max by (cluster) (elastickv_storage_disputed) == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: The data of the members differ, and no majority agrees
          runbook: docs/runbooks.md#elastickvdatadiffer

  - name: elastickv-machines
    rules:
      - alert: ElastickvDiskFull
        expr: elastickv_storage_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.node_id }} is full. If all are, writes are refused"
          runbook: docs/runbooks.md#elastickvdiskfull

      - alert: ElastickvDiskAlmostFull
        expr: >-
          elastickv_storage_free_bytes / elastickv_storage_disk_bytes < 0.1
          or predict_linear(elastickv_storage_free_bytes[6h], 24 * 3600) < 0 and elastickv_storage_free_bytes offset 6h
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.node_id }} is almost full, or will be within a day"
          runbook: docs/runbooks.md#elastickvdiskalmostfull

      - alert: ElastickvDiskBroken
        expr: elastickv_storage_disk_broken == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.node_id }} has I/O errors, or is read-only"
          runbook: docs/runbooks.md#elastickvdiskbroken

      - alert: ElastickvDiskBehind
        expr: elastickv_storage_behind == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.node_id }} is too slow for the writes, so the node lags or slows them down"
          runbook: docs/runbooks.md#elastickvdiskbehind

      - alert: ElastickvStateDamaged
        expr: elastickv_storage_damaged == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The state of {{ $labels.node_id }} is damaged, and not repaired yet"
          runbook: docs/runbooks.md#elastickvstatedamaged

      - alert: ElastickvRepairedOften
        expr: elastickv_storage_recent_repairs >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} has needed {{ $value }} repairs in 30 days: give it a new disk"
          runbook: docs/runbooks.md#elastickvrepairedoften

      - alert: ElastickvSlowLogSync
        expr: histogram_quantile(0.99, rate(elastickv_raft_log_sync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} needs {{ $value | humanizeDuration }} to write to its log (99th percentile)"
          runbook: docs/runbooks.md#elastickvslowlogsync

      # The rate is the average number of waiting requests. The long wait leaves out the warm-up after a start.
      - alert: ElastickvWaitsForDisk
        expr: rate(elastickv_storage_read_wait_seconds_sum[5m]) > 0.25
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Requests on {{ $labels.node_id }} keep waiting for the disk, so it probably needs more memory"
          runbook: docs/runbooks.md#elastickvwaitsfordisk

      # No write waits for a learner, so it may be far away.
      - alert: ElastickvSlowNetwork
        expr: >-
          histogram_quantile(0.99, rate(elastickv_raft_member_round_trip_seconds_bucket[5m])) > 0.15
          unless on (instance, member_id) elastickv_raft_member_present{suffrage="learner"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member_id }} answers the leader after {{ $value | humanizeDuration }} (99th percentile)"
          runbook: docs/runbooks.md#elastickvslownetwork

      - alert: ElastickvClockWrong
        expr: abs(elastickv_clock_difference_seconds) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.node_id }} differs from the cluster time by {{ $value | humanizeDuration }}"
          runbook: docs/runbooks.md#elastickvclockwrong

      - alert: ElastickvCertificateExpires
        expr: elastickv_tls_certificate_renewal_timestamp_seconds > 0 < time()
        labels: {severity: warning}
        annotations:
          summary: "A certificate in the chain of {{ $labels.node_id }} expires soon"
          runbook: docs/runbooks.md#elastickvcertificateexpires

      - alert: ElastickvArchiveIsBehind
        expr: time() - max by (cluster) (elastickv_archive_restorable_timestamp_seconds) > 120
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: The archive cannot restore the last two minutes
          runbook: docs/runbooks.md#elastickvarchiveisbehind

      - alert: ElastickvBackupFailed
        expr: max by (cluster, task) (elastickv_backup_failed) == 1
        labels: {severity: warning}
        annotations:
          summary: "The last attempt to {{ $labels.task }} a backup has failed"
          runbook: docs/runbooks.md#elastickvbackupfailed

      - alert: ElastickvNoVerifiedBackup
        expr: time() - max by (cluster) (elastickv_backup_verified_timestamp_seconds) > 2 * 24 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: No backup of the last two days has been verified
          runbook: docs/runbooks.md#elastickvnoverifiedbackup

  - name: elastickv-clients
    rules:
      - alert: ElastickvRequestsFail
        expr: >-
          sum by (cluster, node_id) (rate(elastickv_redis_errors_total{error="CLUSTERDOWN"}[5m])) > 0.1
          or sum by (cluster, node_id)
          (rate(elastickv_dynamodb_requests_total{outcome=~"InternalServerError|ServiceUnavailable"}[5m])) > 0.1
          or sum by (cluster, node_id)
          (rate(elastickv_grpc_requests_total{code=~"DATA_LOSS|INTERNAL|UNAVAILABLE|UNKNOWN"}[5m])) > 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node_id }} answers {{ $value | humanize }} requests per second with an error of the cluster"
          runbook: docs/runbooks.md#elastickvrequestsfail

      - alert: ElastickvMaxmemoryReached
        expr: sum by (cluster, node_id) (rate(elastickv_redis_errors_total{error="OOM"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} refuses writes, because maxmemory is reached"
          runbook: docs/runbooks.md#elastickvmaxmemoryreached

      - alert: ElastickvConnectionsRefused
        expr: >-
          rate(elastickv_redis_connections_rejected_total[5m]) > 0
          or rate(elastickv_dynamodb_connections_rejected_total[5m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} refuses connections, because there are too many"
          runbook: docs/runbooks.md#elastickvconnectionsrefused

      - alert: ElastickvSealingIsBehind
        expr: >-
          max by (cluster) (elastickv_search_unsealed_blocks and on (instance) elastickv_raft_local_state{state="leader"} == 1) > 12
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} blocks of a search index wait for sealing, which slows searches and writes down"
          runbook: docs/runbooks.md#elastickvsealingisbehind

      - alert: ElastickvSearchUpkeepFails
        expr: max by (cluster) (elastickv_search_upkeep_failing_indexes) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader cannot fill, seal or merge {{ $value }} of the search indexes"
          runbook: docs/runbooks.md#elastickvsearchupkeepfails
