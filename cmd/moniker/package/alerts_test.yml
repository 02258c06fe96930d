# Tests of alerts.yml: promtool test rules alerts_test.yml
# Each check lists all alerts that fire, so it also shows that no other one does. A step of a series
# is a minute: "1x9" is ten samples of 1, and "stale" ends a series as a failed scrape does.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a node dies and comes back
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x4 0x14 1x9}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x4 stale _x14 0x9}
      - {series: 'up{job="moniker", instance="n2"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n2"}', values: 0x60}
      - {series: 'moniker_voters{job="moniker", instance="n2"}', values: 3x60}
      - {series: 'moniker_voters_up{job="moniker", instance="n2"}', values: 3x4 2x14 3x9}
      - {series: 'moniker_has_leader{job="moniker", instance="n2"}', values: 1x60}
    promql_expr_test:
      - eval_time: 9m
        expr: &firing count by (alertname, cluster, instance) (ALERTS{alertstate="firing"})
        exp_samples: []
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerNodeDown", instance="n1"}', value: 1}
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerNodeDown", instance="n1"}', value: 1}
          - {labels: '{alertname="MonikerVoterUnreachable"}', value: 1}
      - eval_time: 20m
        expr: *firing
        exp_samples: []
    alert_rule_test:
      - eval_time: 10m
        alertname: MonikerNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: moniker, instance: n1}
            exp_annotations:
              summary: The node at n1 is down.
              description: Read the end of its log, and start it again. Replace it if it is lost.
              runbook: troubleshooting.md#what-to-do-when

  - name: all nodes of cluster a die, those of b vanish from the targets, and c is healthy
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", cluster="a", instance="a1"}', values: 1x4 0x30}
      - {series: 'moniker_standing{job="moniker", cluster="a", instance="a1"}', values: 0x4 stale}
      - {series: 'up{job="moniker", cluster="b", instance="b1"}', values: 1x4 stale}
      - {series: 'moniker_standing{job="moniker", cluster="b", instance="b1"}', values: 0x4 stale}
      - {series: 'up{job="moniker", cluster="c", instance="c1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", cluster="c", instance="c1"}', values: 0x60}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples: []
      - eval_time: 7m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerClusterDown", cluster="a"}', value: 1}
          - {labels: '{alertname="MonikerClusterDown", cluster="b"}', value: 1}
      - eval_time: 30m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerClusterDown", cluster="a"}', value: 1}
          - {labels: '{alertname="MonikerClusterDown", cluster="b"}', value: 1}
          - {labels: '{alertname="MonikerNodeDown", cluster="a", instance="a1"}', value: 1}
    alert_rule_test:
      - eval_time: 7m
        alertname: MonikerClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: moniker, cluster: a}
            exp_annotations:
              summary: No node of a answers.
              description: Start the nodes. If they run, Prometheus cannot reach them or they wait for their peers.
              runbook: troubleshooting.md#what-to-do-when
          - exp_labels: {severity: critical, job: moniker, cluster: b}
            exp_annotations:
              summary: No node of b answers.
              description: Start the nodes. If they run, Prometheus cannot reach them or they wait for their peers.
              runbook: troubleshooting.md#what-to-do-when

  - name: a node answers scrapes while it waits for its peers
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x9}
      - {series: 'up{job="moniker", instance="n2"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n2"}', values: 0x60}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerNodeDown", instance="n1"}', value: 1}

  - name: no job has the right name
    interval: 1m
    input_series:
      - {series: 'up{job="other", instance="n1"}', values: 0x9}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerNotScraped"}', value: 1}

  - name: cluster a has no majority, b has one but no leader, and c is healthy
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", cluster="a", instance="a1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", cluster="a", instance="a1"}', values: 2x9}
      - {series: 'moniker_voters{job="moniker", cluster="a", instance="a1"}', values: 3x60}
      - {series: 'moniker_voters_up{job="moniker", cluster="a", instance="a1"}', values: 1x9}
      - {series: 'moniker_has_leader{job="moniker", cluster="a", instance="a1"}', values: 0x9}
      - {series: 'up{job="moniker", cluster="b", instance="b1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", cluster="b", instance="b1"}', values: 1x9}
      - {series: 'moniker_voters{job="moniker", cluster="b", instance="b1"}', values: 3x60}
      - {series: 'moniker_voters_up{job="moniker", cluster="b", instance="b1"}', values: 3x9}
      - {series: 'moniker_has_leader{job="moniker", cluster="b", instance="b1"}', values: 0x9}
      - {series: 'up{job="moniker", cluster="c", instance="c1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", cluster="c", instance="c1"}', values: 0x9}
      - {series: 'moniker_voters{job="moniker", cluster="c", instance="c1"}', values: 3x60}
      - {series: 'moniker_voters_up{job="moniker", cluster="c", instance="c1"}', values: 3x9}
      - {series: 'moniker_has_leader{job="moniker", cluster="c", instance="c1"}', values: 1x9}
    promql_expr_test:
      - eval_time: 0m
        expr: *firing
        exp_samples: []
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerNoMajority", cluster="a"}', value: 1}
          - {labels: '{alertname="MonikerNoLeader", cluster="a"}', value: 1}
          - {labels: '{alertname="MonikerNoLeader", cluster="b"}', value: 1}
          - {labels: '{alertname="MonikerNodeNotServing", cluster="a", instance="a1"}', value: 1}
          - {labels: '{alertname="MonikerNodeNotServing", cluster="b", instance="b1"}', value: 1}

  - name: one node is cut off, and the others have a majority
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 2x9}
      - {series: 'moniker_voters{job="moniker", instance="n1"}', values: 3x60}
      - {series: 'moniker_voters_up{job="moniker", instance="n1"}', values: 1x9}
      - {series: 'moniker_has_leader{job="moniker", instance="n1"}', values: 0x9}
      - {series: 'moniker_lag_seconds{job="moniker", instance="n1"}', values: -1x9}
      - {series: 'up{job="moniker", instance="n2"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n2"}', values: 0x9}
      - {series: 'moniker_voters{job="moniker", instance="n2"}', values: 3x60}
      - {series: 'moniker_voters_up{job="moniker", instance="n2"}', values: 2x9}
      - {series: 'moniker_has_leader{job="moniker", instance="n2"}', values: 1x9}
    promql_expr_test:
      - eval_time: 9m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerNodeNotServing", instance="n1"}', value: 1}

  - name: cluster a has a split brain, and b has an id of its own
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", cluster="a", instance="a1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", cluster="a", instance="a1"}', values: 0x60}
      - {series: 'up{job="moniker", cluster="b", instance="b1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", cluster="b", instance="b1"}', values: 0x60}
      - {series: 'moniker_cluster_info{job="moniker", cluster="a", instance="a1", cluster_id="1"}', values: 1x9}
      - {series: 'moniker_cluster_info{job="moniker", cluster="a", instance="a2", cluster_id="2"}', values: 1x9}
      - {series: 'moniker_cluster_info{job="moniker", cluster="b", instance="b1", cluster_id="3"}', values: 1x9}
      - {series: 'moniker_cluster_info{job="moniker", cluster="b", instance="b2", cluster_id="3"}', values: 1x9}
      - {series: 'moniker_other_cluster_addresses{job="moniker", cluster="a", instance="a1"}', values: 1x9}
      - {series: 'moniker_other_cluster_calls_total{job="moniker", cluster="a", instance="a2"}', values: 0+12x9}
      - {series: 'moniker_other_cluster_calls_total{job="moniker", cluster="b", instance="b1"}', values: 0 1x9}
    promql_expr_test:
      - eval_time: 1m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerSplitBrain", cluster="a"}', value: 1}
      - eval_time: 7m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerSplitBrain", cluster="a"}', value: 1}
          - {labels: '{alertname="MonikerOtherCluster", cluster="a", instance="a1"}', value: 1}
          - {labels: '{alertname="MonikerOtherCluster", cluster="a", instance="a2"}', value: 1}

  - name: a rolling restart without pauses, in which each node leads and is down for three minutes
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x4 0x2 1x40}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x4 stale _x2 4 0x40}
      - {series: 'moniker_voters{job="moniker", instance="n1"}', values: 3x4 stale _x2 3x40}
      - {series: 'moniker_voters_up{job="moniker", instance="n1"}', values: 3 3 3 3 3 stale _ _ 2 2 2 2 2 2 3 3x30}
      - {series: 'moniker_has_leader{job="moniker", instance="n1"}', values: 1 1 1 1 1 stale _ _ 0 1 1 0 1 1 1 1x30}
      - {series: 'moniker_leader_changes_total{job="moniker", instance="n1"}', values: 1 1 1 1 1 stale _ _ 1 2 2 2 3 3 3 3x30}
      - {series: 'moniker_lag_seconds{job="moniker", instance="n1"}', values: 0x4 stale _x2 180 0x40}
      - {series: 'process_start_time_seconds{job="moniker", instance="n1"}', values: 0x4 stale _x2 480x40}
      - {series: 'up{job="moniker", instance="n2"}', values: 1x7 0x2 1x40}
      - {series: 'moniker_standing{job="moniker", instance="n2"}', values: 0x7 stale _x2 4 0x40}
      - {series: 'moniker_voters{job="moniker", instance="n2"}', values: 3x7 stale _x2 3x40}
      - {series: 'moniker_voters_up{job="moniker", instance="n2"}', values: 3 3 3 3 3 2 2 2 stale _ _ 2 2 2 3 3x30}
      - {series: 'moniker_has_leader{job="moniker", instance="n2"}', values: 1 1 1 1 1 0 1 1 stale _ _ 0 1 1 1 1x30}
      - {series: 'moniker_leader_changes_total{job="moniker", instance="n2"}', values: 1 1 1 1 1 1 2 2 stale _ _ 1 2 2 2 2x30}
      - {series: 'moniker_lag_seconds{job="moniker", instance="n2"}', values: 0x7 stale _x2 180 0x40}
      - {series: 'process_start_time_seconds{job="moniker", instance="n2"}', values: 0x7 stale _x2 660x40}
      - {series: 'up{job="moniker", instance="n3"}', values: 1x10 0x2 1x40}
      - {series: 'moniker_standing{job="moniker", instance="n3"}', values: 0x10 stale _x2 4 0x40}
      - {series: 'moniker_voters{job="moniker", instance="n3"}', values: 3x10 stale _x2 3x40}
      - {series: 'moniker_voters_up{job="moniker", instance="n3"}', values: 3 3 3 3 3 2 2 2 2 2 2 stale _ _ 3 3x30}
      - {series: 'moniker_has_leader{job="moniker", instance="n3"}', values: 1 1 1 1 1 0 1 1 0 1 1 stale _ _ 1 1x30}
      - {series: 'moniker_leader_changes_total{job="moniker", instance="n3"}', values: 1 1 1 1 1 1 2 2 2 3 3 stale _ _ 1 1x30}
      - {series: 'moniker_lag_seconds{job="moniker", instance="n3"}', values: 0x10 stale _x2 180 0x40}
      - {series: 'process_start_time_seconds{job="moniker", instance="n3"}', values: 0x10 stale _x2 840x40}
    promql_expr_test:
      - eval_time: 40m
        expr: count_over_time(ALERTS{alertstate="firing"}[40m])
        exp_samples: []

  - name: the leader and two nodes flap
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x60}
      - {series: 'moniker_leader_changes_total{job="moniker", instance="n1"}', values: 0+1x20}
      - {series: 'process_start_time_seconds{job="moniker", instance="n2"}', values: 0+60x20}
      - {series: 'moniker_times_read_only_total{job="moniker", instance="n3"}', values: 0+1x20}
    promql_expr_test:
      - eval_time: 3m
        expr: *firing
        exp_samples: []
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerLeaderFlapping"}', value: 1}
          - {labels: '{alertname="MonikerNodeFlapping", instance="n2"}', value: 1}
          - {labels: '{alertname="MonikerNodeFlapping", instance="n3"}', value: 1}

  - name: n1 is slow and behind, the commands of n2 wait, and n3 is healthy
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x60}
      - {series: 'moniker_lag_seconds{job="moniker", instance="n1"}', values: 30x20}
      - {series: 'moniker_fsync_seconds_bucket{job="moniker", instance="n1", le="0.8192"}', values: 0+50x20}
      - {series: 'moniker_fsync_seconds_bucket{job="moniker", instance="n1", le="1.6384"}', values: 0+100x20}
      - {series: 'moniker_fsync_seconds_bucket{job="moniker", instance="n1", le="+Inf"}', values: 0+100x20}
      - {series: 'moniker_commit_seconds_bucket{job="moniker", instance="n1", le="0.8192"}', values: 0+50x20}
      - {series: 'moniker_commit_seconds_bucket{job="moniker", instance="n1", le="1.6384"}', values: 0+100x20}
      - {series: 'moniker_commit_seconds_bucket{job="moniker", instance="n1", le="+Inf"}', values: 0+100x20}
      - {series: 'moniker_pending_commands{job="moniker", instance="n2"}', values: 500x20}
      - {series: 'moniker_disk_stalled_seconds_total{job="moniker", instance="n2"}', values: 0+3x20}
      - {series: 'moniker_disk_stalled_seconds_total{job="moniker", instance="n3"}', values: 0x15 9x5}
      - {series: 'moniker_lag_seconds{job="moniker", instance="n3"}', values: 1x20}
      - {series: 'moniker_pending_commands{job="moniker", instance="n3"}', values: 5x20}
      - {series: 'moniker_fsync_seconds_bucket{job="moniker", instance="n3", le="0.8192"}', values: 0+100x20}
      - {series: 'moniker_fsync_seconds_bucket{job="moniker", instance="n3", le="1.6384"}', values: 0+100x20}
      - {series: 'moniker_fsync_seconds_bucket{job="moniker", instance="n3", le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerNodeBehind", instance="n1"}', value: 1}
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerNodeBehind", instance="n1"}', value: 1}
          - {labels: '{alertname="MonikerSlowDisk", instance="n1"}', value: 1}
          - {labels: '{alertname="MonikerSlowDisk", instance="n2"}', value: 1}
          - {labels: '{alertname="MonikerSlowCommits", instance="n1"}', value: 1}
          - {labels: '{alertname="MonikerSlowCommits", instance="n2"}', value: 1}

  - name: n1 has a full disk and a late clock, n2 does not know them, and n3 is healthy
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x60}
      - {series: 'moniker_disk_free_bytes{job="moniker", instance="n1"}', values: 5e8x10}
      - {series: 'moniker_disk_free_bytes{job="moniker", instance="n2"}', values: -1x10}
      - {series: 'moniker_disk_free_bytes{job="moniker", instance="n3"}', values: 5e9x10}
      - {series: 'moniker_disk_low{job="moniker", instance="n1"}', values: 1x10}
      - {series: 'moniker_disk_low{job="moniker", instance="n2"}', values: 0x10}
      - {series: 'moniker_disk_low{job="moniker", instance="n3"}', values: 0x10}
      - {series: 'moniker_clock_ahead_seconds{job="moniker", instance="n1"}', values: -3x10}
      - {series: 'moniker_clock_ahead_seconds{job="moniker", instance="n2"}', values: 0x10}
      - {series: 'moniker_clock_ahead_seconds{job="moniker", instance="n3"}', values: 0.5x10}
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerDiskAlmostFull", instance="n1"}', value: 1}
          - {labels: '{alertname="MonikerClockWrong", instance="n1"}', value: 1}

  - name: the large disk of n1 is low, the small one of n2 is not, and later messages are refused
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x60}
      - {series: 'moniker_disk_free_bytes{job="moniker", instance="n1"}', values: 2e9x20}
      - {series: 'moniker_disk_low{job="moniker", instance="n1"}', values: 1x20}
      - {series: 'moniker_disk_free_bytes{job="moniker", instance="n2"}', values: 9e8x20}
      - {series: 'moniker_disk_low{job="moniker", instance="n2"}', values: 0x20}
      - {series: 'moniker_refuses_messages{job="moniker", instance="n1"}', values: 0x10 1x10}
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerDiskAlmostFull", instance="n1"}', value: 1}
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerDiskAlmostFull", instance="n1"}', value: 1}
          - {labels: '{alertname="MonikerMessagesRefused"}', value: 1}

  - name: n1 is late with erased text, and n2 only for a moment
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x60}
      - {series: 'moniker_erased_text_overdue{job="moniker", instance="n1"}', values: 1x10}
      - {series: 'moniker_erased_text_overdue{job="moniker", instance="n2"}', values: 0x8 1x1}
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerErasedTextOverdue", instance="n1"}', value: 1}

  - name: a large log grows without snapshots on n1, with them on n2, and not at all on n3
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x70}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x70}
      - {series: 'moniker_log_bytes{job="moniker", instance="n1"}', values: 2e9+1e6x70}
      - {series: 'moniker_snapshots_taken_total{job="moniker", instance="n1"}', values: 7x70}
      - {series: 'moniker_log_bytes{job="moniker", instance="n2"}', values: 2e9+1e6x70}
      - {series: 'moniker_snapshots_taken_total{job="moniker", instance="n2"}', values: 7+1x70}
      - {series: 'moniker_log_bytes{job="moniker", instance="n3"}', values: 2e9x70}
      - {series: 'moniker_snapshots_taken_total{job="moniker", instance="n3"}', values: 7x70}
    promql_expr_test:
      - eval_time: 70m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerSnapshotsFail", instance="n1"}', value: 1}

  - name: clients flood n1, and trouble n2 once
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x60}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x60}
      - {series: 'moniker_ssh_over_budget_total{job="moniker", instance="n1"}', values: 0+1x20}
      - {series: 'moniker_ssh_refused_total{job="moniker", instance="n1"}', values: 0+600x20}
      - {series: 'moniker_codes_wrong_total{job="moniker", instance="n1"}', values: 0+2x20}
      - {series: 'moniker_ssh_over_budget_total{job="moniker", instance="n2"}', values: 0x5 1x15}
      - {series: 'moniker_ssh_refused_total{job="moniker", instance="n2"}', values: 0x5 600x15}
    promql_expr_test:
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerClientsOverBudget", instance="n1"}', value: 1}
          - {labels: '{alertname="MonikerConnectionsRefused", instance="n1"}', value: 1}
          - {labels: '{alertname="MonikerCodesGuessed"}', value: 1}

  - name: backups fail every 15 minutes on n1, and once on n2
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x70}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x70}
      - {series: 'moniker_backup_failures_total{job="moniker", instance="n1"}', values: 0 1x14 2x14 3x40}
      - {series: 'moniker_backup_failures_total{job="moniker", instance="n2"}', values: 0x14 1x55}
    promql_expr_test:
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerBackupsFail", instance="n1"}', value: 1}
      - eval_time: 55m
        expr: *firing
        exp_samples: []

  - name: the backup of cluster a turns 26 hours old, and the node of b that has taken a new one is down
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", cluster="a", instance="a1"}', values: 1x70}
      - {series: 'moniker_standing{job="moniker", cluster="a", instance="a1"}', values: 0x70}
      - {series: 'moniker_last_backup_timestamp_seconds{job="moniker", cluster="a", instance="a1"}', values: -93300x70}
      - {series: 'moniker_last_backup_timestamp_seconds{job="moniker", cluster="b", instance="b1"}', values: -99000x70}
      - {series: 'moniker_last_backup_timestamp_seconds{job="moniker", cluster="b", instance="b2"}', values: -60 stale}
    promql_expr_test:
      - eval_time: 65m
        expr: *firing
        exp_samples: []
      - eval_time: 66m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerBackupOld", cluster="a"}', value: 1}

  - name: all nodes of a return after two hours as a new cluster, b only restarts, and c is new
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", cluster="a", instance="a1"}', values: 1x200}
      - {series: 'moniker_standing{job="moniker", cluster="a", instance="a1"}', values: 0x200}
      - {series: 'moniker_cluster_info{job="moniker", cluster="a", instance="a1", cluster_id="1"}', values: 1x4 stale}
      - {series: 'moniker_cluster_info{job="moniker", cluster="a", instance="a1", cluster_id="2"}', values: _x125 1x75}
      - {series: 'moniker_cluster_info{job="moniker", cluster="b", instance="b1", cluster_id="3"}', values: 1x4 stale}
      - {series: 'moniker_cluster_info{job="moniker", cluster="b", instance="b2", cluster_id="3"}', values: _x125 1x75}
      - {series: 'moniker_cluster_info{job="moniker", cluster="c", instance="c1", cluster_id="4"}', values: _x125 1x75}
    promql_expr_test:
      - eval_time: 124m
        expr: *firing
        exp_samples: []
      - eval_time: 127m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerClusterReplaced", cluster="a"}', value: 1}
      - eval_time: 190m
        expr: *firing
        exp_samples: []

  - name: n1 refuses all clients, and n2 only some
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x30}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x30}
      - {series: 'moniker_ssh_refused_total{job="moniker", instance="n1"}', values: 0+2x30}
      - {series: 'moniker_ssh_proven_total{job="moniker", instance="n1"}', values: 5x30}
      - {series: 'moniker_ssh_refused_total{job="moniker", instance="n2"}', values: 0+2x30}
      - {series: 'moniker_ssh_proven_total{job="moniker", instance="n2"}', values: 0+1x30}
    promql_expr_test:
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerAllRefused", instance="n1"}', value: 1}

  - name: no node can fill the gap of n1, and n2 waits for damaged messages
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x70}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x70}
      - {series: 'moniker_archive_gaps{job="moniker", cluster="a", instance="n1"}', values: 1x70}
      - {series: 'moniker_archive_unfillable_ranges{job="moniker", cluster="a", instance="n1"}', values: 1x70}
      - {series: 'moniker_archive_holes{job="moniker", instance="n2"}', values: 1x70}
    promql_expr_test:
      - eval_time: 61m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerArchiveUnfillable", cluster="a"}', value: 1}
          - {labels: '{alertname="MonikerArchiveIncomplete", instance="n2"}', value: 1}

  - name: the archive of n1 fails, that of n2 stays incomplete, and b loses messages while a only learns of an old loss
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x140}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x140}
      - {series: 'moniker_archive_failing{job="moniker", instance="n1"}', values: 1x10 0x130}
      - {series: 'moniker_archive_gaps{job="moniker", instance="n1"}', values: 1x20 0x120}
      - {series: 'moniker_archive_gaps{job="moniker", instance="n2"}', values: 1x65 0x75}
      - {series: 'moniker_archive_lost_ranges{job="moniker", cluster="a", instance="a1"}', values: 1x140}
      - {series: 'moniker_archive_lost_ranges{job="moniker", cluster="a", instance="a2"}', values: 0x69 1x70}
      - {series: 'moniker_archive_lost_ranges{job="moniker", cluster="b", instance="b1"}', values: 0x69 1x70}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerArchiveFails", instance="n1"}', value: 1}
      - eval_time: 61m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerArchiveIncomplete", instance="n2"}', value: 1}
      - eval_time: 72m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerMessagesLost", cluster="b"}', value: 1}
      - eval_time: 135m
        expr: *firing
        exp_samples: []

  - name: one voter of a cannot push for 16 minutes, and ntfy is down for four minutes for c
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x40}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x40}
      - {series: 'moniker_push_failing{job="moniker", cluster="a", instance="a1"}', values: 0 1x15 0x25}
      - {series: 'moniker_push_limited{job="moniker", cluster="a", instance="a1"}', values: 0x40}
      - {series: 'moniker_push_dropped_total{job="moniker", cluster="a", instance="a1"}', values: 0x15 1x25}
      - {series: 'moniker_push_failing{job="moniker", cluster="a", instance="a2"}', values: 0x40}
      - {series: 'moniker_push_limited{job="moniker", cluster="a", instance="a2"}', values: 0x40}
      - {series: 'moniker_push_failing{job="moniker", cluster="c", instance="c1"}', values: 0 1x3 0x35}
      - {series: 'moniker_push_limited{job="moniker", cluster="c", instance="c1"}', values: 0x40}
      - {series: 'moniker_push_dropped_total{job="moniker", cluster="c", instance="c1"}', values: 3x40}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples: []
      - eval_time: 11m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerPushesFail", cluster="a", instance="a1"}', value: 1}
      - eval_time: 21m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerPushesDropped", cluster="a"}', value: 1}
      - eval_time: 33m
        expr: *firing
        exp_samples: []

  - name: ntfy keeps limiting a, and answers b once with 429
    interval: 1m
    input_series:
      - {series: 'up{job="moniker", instance="n1"}', values: 1x40}
      - {series: 'moniker_standing{job="moniker", instance="n1"}', values: 0x40}
      - {series: 'moniker_push_failing{job="moniker", cluster="a", instance="a1"}', values: 0x40}
      - {series: 'moniker_push_limited{job="moniker", cluster="a", instance="a1"}', values: 0 1x39}
      - {series: 'moniker_push_failing{job="moniker", cluster="b", instance="b1"}', values: 0x40}
      - {series: 'moniker_push_limited{job="moniker", cluster="b", instance="b1"}', values: 0x3 1x5 0x30}
    promql_expr_test:
      - eval_time: 9m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="MonikerPushesFail", cluster="a", instance="a1"}', value: 1}
