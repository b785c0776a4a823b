---
# Tests of alerts.yml: promtool test rules monitoring/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: In a healthy cluster, there are no alerts
    interval: 1m
    input_series:
      - {series: 'up{job="elastickv", instance="a"}', values: 1x70}
      - {series: 'up{job="elastickv", instance="b"}', values: 1x70}
      - {series: 'up{job="elastickv", instance="c"}', values: 1x70}
      - {series: 'elastickv_ready{instance="a", node_id="n1"}', values: 1x70}
      - {series: 'elastickv_ready{instance="b", node_id="n2"}', values: 1x70}
      - {series: 'elastickv_raft_local_state{instance="a", state="leader"}', values: 1x70}
      - {series: 'elastickv_raft_local_state{instance="b", state="leader"}', values: 0x70}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n1", suffrage="voter"}', values: 1x70}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n2", suffrage="voter"}', values: 1x70}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n3", suffrage="voter"}', values: 1x70}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n4", suffrage="learner"}', values: 1x70}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n2"}', values: 0.1x70}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n3"}', values: 0.1x70}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n4"}', values: "-1x600"}
      - {series: 'elastickv_raft_leader_changes_seen_total{instance="a"}', values: 0x60 1x10}
      - {series: 'elastickv_raft_commit_index{instance="a"}', values: 0+100000x70}
      - {series: 'elastickv_raft_member_match_index{instance="a", member_id="n2"}', values: 0+100000x70}
      # A member that does not answer raises other alerts.
      - {series: 'elastickv_raft_member_match_index{instance="a", member_id="n4"}', values: 0x70}
      - {series: 'elastickv_storage_disk_full{instance="a"}', values: 0x70}
      - {series: 'elastickv_storage_disk_broken{instance="a"}', values: 0x70}
      - {series: 'elastickv_storage_damaged{instance="a"}', values: 0x70}
      - {series: 'elastickv_storage_recent_repairs{instance="a"}', values: 2x70}
      - {series: 'elastickv_storage_comparison_overdue{instance="a"}', values: 0x70}
      - {series: 'elastickv_storage_disputed{instance="a"}', values: 0x70}
      - {series: 'elastickv_storage_disk_bytes{instance="a"}', values: 1000x70}
      - {series: 'elastickv_storage_free_bytes{instance="a"}', values: 900-0.1x70}
      - {series: 'elastickv_raft_log_sync_duration_seconds_bucket{instance="a", le="0.1"}', values: 0+100x70}
      - {series: 'elastickv_raft_log_sync_duration_seconds_bucket{instance="a", le="+Inf"}', values: 0+100x70}
      - {series: 'elastickv_clock_difference_seconds{instance="a"}', values: "-0.01x600"}
      - {series: 'elastickv_tls_certificate_expiry_timestamp_seconds{instance="a"}', values: 0x70}
      - {series: 'elastickv_tls_certificate_renewal_timestamp_seconds{instance="a"}', values: 0x70}
      - {series: 'elastickv_tls_certificate_expiry_timestamp_seconds{instance="short-lived"}', values: 600000x70}
      - {series: 'elastickv_tls_certificate_renewal_timestamp_seconds{instance="short-lived"}', values: 500000x70}
      - {series: 'elastickv_backup_verified_timestamp_seconds{instance="a"}', values: 3600x70}
      - {series: 'elastickv_redis_errors_total{instance="a", error="WRONGTYPE"}', values: 0+1000x70}
      - {series: 'elastickv_dynamodb_requests_total{instance="a", outcome="ok"}', values: 0+1000x70}
      - {series: 'elastickv_grpc_requests_total{instance="a", code="OK"}', values: 0+1000x70}
      - {series: 'elastickv_redis_connections_rejected_total{instance="a"}', values: 5x70}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 5m, exp_samples: [{value: 0}]}
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 61m, exp_samples: [{value: 0}]}
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 70m, exp_samples: [{value: 0}]}
      - {expr: 'cluster:elastickv_voters_reachable:count', eval_time: 5m, exp_samples: [{labels: 'cluster:elastickv_voters_reachable:count', value: 3}]}

  - name: One of three nodes does not answer
    interval: 1m
    input_series:
      - {series: 'up{job="elastickv", instance="a"}', values: 1x20}
      - {series: 'up{job="elastickv", instance="b"}', values: 1x20}
      - {series: 'up{job="elastickv", instance="c"}', values: 1x4 0x15}
      - {series: 'elastickv_raft_local_state{instance="a", state="leader"}', values: 1x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n1", suffrage="voter"}', values: 1x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n2", suffrage="voter"}', values: 1x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n3", suffrage="voter"}', values: 1x20}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n2"}', values: 0.1x20}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n3"}', values: 0.1x4 60+60x15}
    alert_rule_test:
      - alertname: ElastickvNodeDown
        eval_time: 4m
      - alertname: ElastickvNodeDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: elastickv, instance: c}
            exp_annotations: {summary: c does not answer, runbook: docs/runbooks.md#elastickvnodedown}
      - alertname: ElastickvQuorumAtRisk
        eval_time: 4m
      - alertname: ElastickvQuorumAtRisk
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Only 2 voters can be reached: if another one fails, requests fail"
              runbook: docs/runbooks.md#elastickvquorumatrisk
      - alertname: ElastickvNoLeader
        eval_time: 7m

  - name: One of five nodes does not answer, so one more may fail
    interval: 1m
    input_series:
      - {series: 'elastickv_raft_local_state{instance="a", state="leader"}', values: 1x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n1", suffrage="voter"}', values: 1x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n2", suffrage="voter"}', values: 1x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n3", suffrage="voter"}', values: 1x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n4", suffrage="voter"}', values: 1x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n5", suffrage="voter"}', values: 1x20}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n2"}', values: 0.1x20}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n3"}', values: 0.1x20}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n4"}', values: 0.1x20}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n5"}', values: "-1x20"}
    alert_rule_test:
      - alertname: ElastickvQuorumAtRisk
        eval_time: 10m

  - name: A node was restarted
    interval: 15s
    input_series:
      - {series: 'process_start_time_seconds{job="elastickv", instance="a", node_id="n1"}', values: 1000x10 1200x30}
      - {series: 'process_start_time_seconds{job="elastickv", instance="b", node_id="n2"}', values: 1000x40}
    alert_rule_test:
      - alertname: ElastickvNodeRestarted
        eval_time: 2m
      - alertname: ElastickvNodeRestarted
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: info, job: elastickv, instance: a, node_id: n1}
            exp_annotations: {summary: n1 was restarted, runbook: docs/runbooks.md#elastickvnoderestarted}
      - alertname: ElastickvNodeRestarted
        eval_time: 5m

  - name: The cluster has lost its leader, and the cluster beside it has not
    interval: 1m
    input_series:
      - {series: 'up{job="elastickv", cluster="one", instance="a"}', values: 1x20}
      - {series: 'up{job="elastickv", cluster="one", instance="b"}', values: 0x20}
      - {series: 'up{job="elastickv", cluster="two", instance="c"}', values: 1x20}
      - {series: 'elastickv_ready{cluster="one", instance="a", node_id="n1"}', values: 0x20}
      - {series: 'elastickv_raft_local_state{cluster="one", instance="a", state="leader"}', values: 0x20}
      - {series: 'elastickv_raft_local_state{cluster="two", instance="c", state="leader"}', values: 1x20}
    alert_rule_test:
      - alertname: ElastickvNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: one}
            exp_annotations:
              summary: The cluster has no leader, so requests fail
              runbook: docs/runbooks.md#elastickvnoleader
      - alertname: ElastickvNodeNotReady
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: one, instance: a, node_id: n1}
            exp_annotations:
              summary: n1 runs, but clients cannot use it
              runbook: docs/runbooks.md#elastickvnodenotready

  - name: n1 cannot reach n2, which runs, and n3, which only runs in another cluster
    interval: 1m
    input_series:
      - {series: 'elastickv_live{cluster="one", node_id="n2"}', values: 1x5}
      - {series: 'elastickv_live{cluster="two", node_id="n3"}', values: 1x5}
      - {series: 'elastickv_link_fault{cluster="one", node_id="n1", source="n1", target="n2", cause="dns"}', values: 1x5}
      - {series: 'elastickv_link_fault{cluster="one", node_id="n1", source="n1", target="n3", cause="refused"}', values: 1x5}
    alert_rule_test:
      - {alertname: ElastickvLinkFault, eval_time: 1m}
      - alertname: ElastickvLinkFault
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: one, source: n1, target: n2, cause: dns}
            exp_annotations:
              summary: "n1 cannot reach n2: dns"
              runbook: docs/runbooks.md#elastickvlinkfault

  - name: All other alerts
    interval: 1m
    input_series:
      - {series: 'elastickv_raft_leader_changes_seen_total{instance="a"}', values: 0x10 0+1x50}
      - {series: 'elastickv_raft_commit_index{instance="a", node_id="n1"}', values: 0+10000x60}
      - {series: 'elastickv_raft_member_match_index{instance="a", node_id="n1", member_id="n2"}', values: 0+1000x60}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", node_id="n1", member_id="n2"}', values: 0.1x60}
      - {series: 'elastickv_storage_disk_full{instance="a", node_id="n1"}', values: 1x60}
      - {series: 'elastickv_storage_disk_bytes{instance="a", node_id="n1"}', values: 1000x60}
      - {series: 'elastickv_storage_free_bytes{instance="a", node_id="n1"}', values: 99x60}
      - {series: 'elastickv_raft_log_sync_duration_seconds_bucket{instance="a", node_id="n1", le="0.5"}', values: 0x60}
      - {series: 'elastickv_raft_log_sync_duration_seconds_bucket{instance="a", node_id="n1", le="1"}', values: 0+100x60}
      - {series: 'elastickv_raft_log_sync_duration_seconds_bucket{instance="a", node_id="n1", le="+Inf"}', values: 0+100x60}
      - {series: 'elastickv_raft_member_round_trip_seconds_bucket{instance="a", member_id="n2", le="0.5"}', values: 0x60}
      - {series: 'elastickv_raft_member_round_trip_seconds_bucket{instance="a", member_id="n2", le="1"}', values: 0+100x60}
      - {series: 'elastickv_raft_member_round_trip_seconds_bucket{instance="a", member_id="n2", le="+Inf"}', values: 0+100x60}
      - {series: 'elastickv_clock_difference_seconds{instance="a", node_id="n1"}', values: "-2x60"}
      - {series: 'elastickv_tls_certificate_expiry_timestamp_seconds{instance="b", node_id="n2"}', values: 7000000x60}
      - {series: 'elastickv_tls_certificate_renewal_timestamp_seconds{instance="b", node_id="n2"}', values: 60x60}
      - {series: 'elastickv_redis_errors_total{instance="a", node_id="n1", error="CLUSTERDOWN"}', values: 0+60x60}
      - {series: 'elastickv_redis_errors_total{instance="a", node_id="n1", error="OOM"}', values: 0+60x60}
      - {series: 'elastickv_dynamodb_requests_total{instance="b", node_id="n2", outcome="InternalServerError"}', values: 0+60x60}
      - {series: 'elastickv_grpc_requests_total{instance="c", node_id="n3", code="UNAVAILABLE"}', values: 0+60x60}
      - {series: 'elastickv_redis_connections_rejected_total{instance="a", node_id="n1"}', values: 0+60x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="ElastickvCertificateExpires"}', value: 1}
          - {labels: '{alertname="ElastickvClockWrong"}', value: 1}
          - {labels: '{alertname="ElastickvConnectionsRefused"}', value: 1}
          - {labels: '{alertname="ElastickvDiskAlmostFull"}', value: 1}
          - {labels: '{alertname="ElastickvDiskFull"}', value: 1}
          - {labels: '{alertname="ElastickvFollowerLags"}', value: 1}
          - {labels: '{alertname="ElastickvLeaderChangesOften"}', value: 1}
          - {labels: '{alertname="ElastickvMaxmemoryReached"}', value: 1}
          - {labels: '{alertname="ElastickvRequestsFail"}', value: 3}
          - {labels: '{alertname="ElastickvSlowLogSync"}', value: 1}
          - {labels: '{alertname="ElastickvSlowNetwork"}', value: 1}

  - name: Damaged data
    interval: 1m
    input_series:
      - {series: 'elastickv_storage_disk_broken{instance="a"}', values: 1x20}
      - {series: 'elastickv_storage_behind{instance="a"}', values: 1x20}
      - {series: 'elastickv_storage_damaged{instance="a"}', values: 1x20}
      - {series: 'elastickv_storage_recent_repairs{instance="a"}', values: 3x20}
      - {series: 'elastickv_storage_comparison_overdue{instance="a"}', values: 1x20}
      - {series: 'elastickv_storage_disputed{instance="a"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ElastickvComparisonOverdue"}', value: 1}
          - {labels: '{alertname="ElastickvDataDiffer"}', value: 1}
          - {labels: '{alertname="ElastickvDiskBehind"}', value: 1}
          - {labels: '{alertname="ElastickvDiskBroken"}', value: 1}
          - {labels: '{alertname="ElastickvRepairedOften"}', value: 1}
          - {labels: '{alertname="ElastickvStateDamaged"}', value: 1}

  - name: The disk will be full within a day
    interval: 1m
    input_series:
      - {series: 'elastickv_storage_disk_bytes{instance="a", node_id="n1"}', values: 1000x600}
      - {series: 'elastickv_storage_free_bytes{instance="a", node_id="n1"}', values: 900-0.5x600}
    alert_rule_test:
      # A new node may receive much data at once.
      - alertname: ElastickvDiskAlmostFull
        eval_time: 5h
      - alertname: ElastickvDiskAlmostFull
        eval_time: 7h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, node_id: n1}
            exp_annotations:
              summary: The disk of n1 is almost full, or will be within a day
              runbook: docs/runbooks.md#elastickvdiskalmostfull

  - name: The archive stops for five minutes
    interval: 1m
    input_series:
      - {series: 'elastickv_archive_restorable_timestamp_seconds{instance="a"}', values: 0+60x5 300x4 660+60x5}
      - {series: 'elastickv_archive_restorable_timestamp_seconds{instance="lags"}', values: 0x16}
    alert_rule_test:
      - alertname: ElastickvArchiveIsBehind
        eval_time: 7m
      - alertname: ElastickvArchiveIsBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The archive cannot restore the last two minutes
              runbook: docs/runbooks.md#elastickvarchiveisbehind
      - alertname: ElastickvArchiveIsBehind
        eval_time: 12m

  - name: A verification fails, and succeeds again
    interval: 1m
    input_series:
      - {series: 'elastickv_backup_failed{instance="a", task="create"}', values: 0x5}
      - {series: 'elastickv_backup_failed{instance="a", task="verify"}', values: 0 1 1 0 0}
      - {series: 'elastickv_backup_failed{instance="b", task="verify"}', values: 0 1 1 0 0}
    alert_rule_test:
      - alertname: ElastickvBackupFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, task: verify}
            exp_annotations:
              summary: The last attempt to verify a backup has failed
              runbook: docs/runbooks.md#elastickvbackupfailed
      - alertname: ElastickvBackupFailed
        eval_time: 3m

  - name: The newest verified backup is too old
    interval: 1m
    # The time begins at zero, so these backups are from the day before yesterday.
    input_series:
      - {series: 'elastickv_backup_verified_timestamp_seconds{instance="a"}', values: "-170000x120"}
      - {series: 'elastickv_backup_verified_timestamp_seconds{instance="b"}', values: "-200000x120"}
    alert_rule_test:
      - alertname: ElastickvNoVerifiedBackup
        eval_time: 80m
      - alertname: ElastickvNoVerifiedBackup
        eval_time: 110m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: No backup of the last two days has been verified
              runbook: docs/runbooks.md#elastickvnoverifiedbackup

  - name: A voter that answers but cannot catch up does not count, however few entries it lacks
    interval: 1m
    input_series:
      - {series: 'elastickv_raft_local_state{instance="a", state="leader"}', values: 1x10}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n1", suffrage="voter"}', values: 1x10}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n2", suffrage="voter"}', values: 1x10}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n3", suffrage="voter"}', values: 1x10}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n2"}', values: 0.1x10}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n3"}', values: 0.1x10}
      - {series: 'elastickv_raft_commit_index{instance="a"}', values: 100x10}
      - {series: 'elastickv_raft_member_match_index{instance="a", member_id="n2"}', values: 90x10}
      - {series: 'elastickv_raft_member_match_index{instance="a", member_id="n3"}', values: 50x10}
      - {series: 'elastickv_raft_member_stuck{instance="a", member_id="n3"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname, member_id) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="ElastickvQuorumAtRisk"}', value: 1}
          - {labels: '{alertname="ElastickvFollowerLags", member_id="n3"}', value: 1}

  - name: A learner may be far away, but not long behind
    interval: 1m
    input_series:
      - {series: 'elastickv_raft_commit_index{instance="a"}', values: 10000x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n4", suffrage="learner"}', values: 1x20}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n4"}', values: 0.1x20}
      - {series: 'elastickv_raft_member_match_index{instance="a", member_id="n4"}', values: 1000x20}
      - {series: 'elastickv_raft_member_lag_seconds{instance="a", member_id="n4"}', values: 2x20}
      - {series: 'elastickv_raft_member_round_trip_seconds_bucket{instance="a", member_id="n4", le="0.25"}', values: 0x20}
      - {series: 'elastickv_raft_member_round_trip_seconds_bucket{instance="a", member_id="n4", le="+Inf"}', values: 0+600x20}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n5", suffrage="learner"}', values: 1x20}
      - {series: 'elastickv_raft_member_lag_seconds{instance="a", member_id="n5"}', values: 0+60x20}
    promql_expr_test:
      - expr: count by (alertname, member_id) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ElastickvLearnerLags", member_id="n5"}', value: 1}

  - name: A new member raises no alert while its snapshot makes progress, and a voter that gets one does not count
    interval: 1m
    input_series:
      - {series: 'elastickv_raft_local_state{instance="a", state="leader"}', values: 1x30}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n1", suffrage="voter"}', values: 1x30}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n2", suffrage="voter"}', values: 1x30}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n3", suffrage="voter"}', values: 1x30}
      - {series: 'elastickv_raft_member_present{instance="a", member_id="n4", suffrage="learner"}', values: 1x30}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n2"}', values: 0.1x30}
      - {series: 'elastickv_raft_member_last_contact_seconds{instance="a", member_id="n3"}', values: 0.1x30}
      - {series: 'elastickv_raft_member_lag_seconds{instance="a", member_id="n4"}', values: 0+60x30}
      - {series: 'elastickv_ready{instance="d", node_id="n4"}', values: 0x30}
      - series: 'elastickv_long_work_idle_seconds{instance="d", node_id="n4", member_id="n1", kind="receiving_snapshot"}'
        values: 0x15 60+60x14
      - series: 'elastickv_long_work_idle_seconds{instance="c", node_id="n3", member_id="n1", kind="receiving_snapshot"}'
        values: _x20 0x9
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="ElastickvNodeNotReady"}', value: 1}
          - {labels: '{alertname="ElastickvLearnerLags"}', value: 1}
          - {labels: '{alertname="ElastickvQuorumAtRisk"}', value: 1}

  - name: Sealing is behind at the leader; a short burst and the old figure of a follower do not count
    interval: 1m
    input_series:
      - {series: 'elastickv_raft_local_state{instance="a", state="leader"}', values: 1x20}
      - {series: 'elastickv_raft_local_state{instance="b", state="leader"}', values: 0x20}
      - {series: 'elastickv_search_unsealed_blocks{instance="a"}', values: 20x3 1x5 22x10}
      - {series: 'elastickv_search_unsealed_blocks{instance="b"}', values: 24x20}
    alert_rule_test:
      - alertname: ElastickvSealingIsBehind
        eval_time: 8m
      - alertname: ElastickvSealingIsBehind
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 22 blocks of a search index wait for sealing, which slows searches and writes down
              runbook: docs/runbooks.md#elastickvsealingisbehind

  - name: The upkeep of search indexes keeps failing, also at the next leader; a short failure does not count
    interval: 1m
    input_series:
      - {series: 'elastickv_search_upkeep_failing_indexes{instance="a"}', values: 1x3 0x5 2x2 0x7}
      - {series: 'elastickv_search_upkeep_failing_indexes{instance="b"}', values: 0x12 2x7}
    alert_rule_test:
      - alertname: ElastickvSearchUpkeepFails
        eval_time: 3m
      - alertname: ElastickvSearchUpkeepFails
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The leader cannot fill, seal or merge 2 of the search indexes
              runbook: docs/runbooks.md#elastickvsearchupkeepfails

  - name: Requests keep waiting for the disk; a warm-up of 20 minutes and rare waits do not count
    interval: 1m
    input_series:
      - {series: 'elastickv_storage_read_wait_seconds_sum{instance="a", node_id="n1"}', values: 0+30x40}
      - {series: 'elastickv_storage_read_wait_seconds_sum{instance="b", node_id="n2"}', values: 0+600x20 12000x19}
      - {series: 'elastickv_storage_read_wait_seconds_sum{instance="c", node_id="n3"}', values: 0+6x40}
    alert_rule_test:
      - alertname: ElastickvWaitsForDisk
        eval_time: 24m
      - alertname: ElastickvWaitsForDisk
        eval_time: 38m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, node_id: n1}
            exp_annotations:
              summary: Requests on n1 keep waiting for the disk, so it probably needs more memory
              runbook: docs/runbooks.md#elastickvwaitsfordisk
