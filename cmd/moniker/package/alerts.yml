# Alert rules for Prometheus. install.md has the scrape configuration.
# After a change, run: promtool test rules alerts_test.yml
#
# The name of the job must contain "moniker", and that of no other job may. Targets are one cluster
# if their labels job, namespace and cluster are equal. The last two may be missing.
groups:
  - name: moniker
    rules:
      # Critical: users cannot write, there are two chats, or the data is gone.

      # The targets may be gone as well, so a cluster is remembered for a day.
      - alert: MonikerClusterDown
        expr: |
          group by (job, namespace, cluster) (last_over_time(up{job=~".*moniker.*"}[1d]))
          unless group by (job, namespace, cluster) (moniker_standing)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ or $labels.cluster $labels.namespace $labels.job }} answers.
          description: Start the nodes. If they run, Prometheus cannot reach them or they wait for their peers.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerNotScraped
        expr: absent(up{job=~".*moniker.*"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has no target in a job with "moniker" in its name.
          description: The nodes are missing from service discovery, or the job has another name.
          runbook: install.md#load-the-alert-rules

      - alert: MonikerNoMajority
        expr: max by (job, namespace, cluster) (2 * moniker_voters_up - moniker_voters) <= 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ or $labels.cluster $labels.namespace $labels.job }} reaches a majority of the voters.
          description: Start the missing nodes, or repair the network. Recover a node only if they are permanently lost.
          runbook: backup.md#when-the-majority-is-lost

      - alert: MonikerNoLeader
        expr: max by (job, namespace, cluster) (moniker_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ or $labels.cluster $labels.namespace $labels.job }} knows a leader, so users cannot write.
          description: moniker admin status shows what the nodes wait for.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerSplitBrain
        expr: count by (job, namespace, cluster) (group by (job, namespace, cluster, cluster_id) (moniker_cluster_info)) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The nodes of {{ or $labels.cluster $labels.namespace $labels.job }} belong to {{ $value }} different clusters.
          description: Stop the nodes whose cluster_id in moniker_cluster_info is wrong. If this is on purpose, give each cluster a label of its own.
          runbook: troubleshooting.md#split-brain

      # An id has appeared in the last hour, and another one of the last day is gone.
      - alert: MonikerClusterReplaced
        expr: |
          group by (job, namespace, cluster) (
            moniker_cluster_info unless on (job, namespace, cluster, cluster_id) last_over_time(moniker_cluster_info[1d] offset 1h))
          and group by (job, namespace, cluster) (
            last_over_time(moniker_cluster_info[1d]) unless on (job, namespace, cluster, cluster_id) moniker_cluster_info)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The nodes of {{ or $labels.cluster $labels.namespace $labels.job }} are a new cluster, which may be empty.
          description: That is expected after restore and recover. Otherwise all nodes have lost their data directories. Mount their volumes, or restore a backup.
          runbook: backup.md#restore

      - alert: MonikerMessagesRefused
        expr: max by (job, namespace, cluster) (moniker_refuses_messages) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Too many disks of {{ or $labels.cluster $labels.namespace $labels.job }} are full, so users cannot write.
          description: Enlarge the disks, or erase messages. moniker admin status names the nodes.
          runbook: troubleshooting.md#a-disk-fills

      # Warnings: the chat continues.

      # A node that waits for its peers answers a scrape, but reports no node state.
      - alert: MonikerNodeDown
        expr: up{job=~".*moniker.*"} unless moniker_standing
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} is down.
          description: Read the end of its log, and start it again. Replace it if it is lost.
          runbook: troubleshooting.md#what-to-do-when

      # This also finds a voter that is not a scrape target. It waits longer, because the pauses of a rolling
      # restart add up.
      - alert: MonikerVoterUnreachable
        expr: max by (job, namespace, cluster) (moniker_voters - moniker_voters_up) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node of {{ or $labels.cluster $labels.namespace $labels.job }} does not reach {{ $value }} of the voters.
          description: moniker admin status on each node shows which. Start them, repair the network, or remove them.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerNodeNotServing
        expr: moniker_standing != 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} runs, but cannot serve its users.
          description: Its /readyz endpoint and moniker admin status show why.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerNodeBehind
        expr: moniker_lag_seconds >= 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} is {{ $value | humanizeDuration }} behind.
          description: Look at its disk, and at its link to the leader.
          runbook: nodes.md#slow-disks-and-long-distances

      - alert: MonikerOtherCluster
        expr: moniker_other_cluster_addresses > 0 or increase(moniker_other_cluster_calls_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} has detected another cluster, which may be a split brain.
          description: moniker admin status on that node shows where the other cluster is.
          runbook: troubleshooting.md#split-brain

      # A rolling restart changes the leader at most once for each node.
      - alert: MonikerLeaderFlapping
        expr: max by (job, namespace, cluster) (increase(moniker_leader_changes_total[30m])) > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The leader of {{ or $labels.cluster $labels.namespace $labels.job }} changes repeatedly.
          description: A disk or the network is slow.
          runbook: nodes.md#slow-disks-and-long-distances

      # Such a node is never down for long enough for MonikerNodeDown.
      - alert: MonikerNodeFlapping
        expr: changes(process_start_time_seconds{job=~".*moniker.*"}[30m]) > 3 or increase(moniker_times_read_only_total[30m]) > 3.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} restarts or loses the others repeatedly.
          description: Its log shows why.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerDiskAlmostFull
        expr: moniker_disk_free_bytes and moniker_disk_low == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} has only {{ $value | humanize }}B of free disk space.
          description: Enlarge the disk or erase messages, before new messages are refused.
          runbook: troubleshooting.md#a-disk-fills

      - alert: MonikerArchiveFails
        expr: moniker_archive_failing == 1 or moniker_archive_queue_ratio > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} cannot write its archive, or does not keep up.
          description: moniker admin status shows why. Messages are delayed if a majority of the nodes does not keep up.
          runbook: troubleshooting.md#what-to-do-when

      # A new node copies 10 million messages in less time.
      - alert: MonikerArchiveIncomplete
        expr: (moniker_archive_gaps > 0 or moniker_archive_holes > 0) unless moniker_archive_unfillable_ranges > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The archive of the node at {{ $labels.instance }} still lacks messages that another node may have.
          description: moniker admin status shows what it waits for. Keep the other nodes and their data directories until it is complete.
          runbook: troubleshooting.md#damage-and-gaps

      - alert: MonikerArchiveUnfillable
        expr: max by (job, namespace, cluster) (moniker_archive_unfillable_ranges) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The archive of {{ or $labels.cluster $labels.namespace $labels.job }} lacks messages that no node has.
          description: Take them from a backup with moniker admin archive fill, or give them up with moniker admin archive accept-loss.
          runbook: troubleshooting.md#damage-and-gaps

      - alert: MonikerMessagesLost
        expr: |
          max by (job, namespace, cluster) (moniker_archive_lost_ranges)
          > max by (job, namespace, cluster) (last_over_time(moniker_archive_lost_ranges[1d] offset 1h))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Old messages of {{ or $labels.cluster $labels.namespace $labels.job }} may be missing, and erased text may be back, because a loss was accepted.
          description: moniker admin status shows the period. Keep the earlier backups, because they may have them.
          runbook: troubleshooting.md#accept-a-loss

      - alert: MonikerSnapshotsFail
        expr: moniker_log_bytes > 1e9 and delta(moniker_log_bytes[1h]) > 0 and increase(moniker_snapshots_taken_total[1h]) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The raft log of the node at {{ $labels.instance }} grows, and the node takes no snapshots.
          description: Its log shows why.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerSlowDisk
        expr: histogram_quantile(0.99, rate(moniker_fsync_seconds_bucket[5m])) > 1 or rate(moniker_disk_stalled_seconds_total[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Writes to the disk of the node at {{ $labels.instance }} take more than a second.
          description: The node serves no users while its disk is stalled.
          runbook: nodes.md#slow-disks-and-long-distances

      # The short window keeps the failovers of a rolling restart from adding up.
      - alert: MonikerSlowCommits
        expr: histogram_quantile(0.99, rate(moniker_commit_seconds_bucket[2m])) > 1 or moniker_pending_commands > 100
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Messages from users at {{ $labels.instance }} take long to be accepted.
          description: moniker admin status names a slow disk or link. If there is none, the leader does not keep up.
          runbook: nodes.md#slow-disks-and-long-distances

      - alert: MonikerErasedTextOverdue
        expr: moniker_erased_text_overdue == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} has had erased text on its disk for longer than erase.within.
          description: It keeps trying. Its log and admin status show why it fails.
          runbook: retention.md#when-erased-text-leaves-the-disks

      - alert: MonikerClockWrong
        expr: abs(moniker_clock_ahead_seconds) >= 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The clock of the node at {{ $labels.instance }} is {{ $value | humanizeDuration }} from the other nodes' clocks.
          description: Users see wrong times. Check the machine's time service.
          runbook: nodes.md#slow-disks-and-long-distances

      # The limit is for a daily backup. The node that knows of the newest one may be down.
      - alert: MonikerBackupOld
        expr: time() - max by (job, namespace, cluster) (max_over_time(moniker_last_backup_timestamp_seconds[26h])) > 26 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: No node of {{ or $labels.cluster $labels.namespace $labels.job }} knows of a backup in the last 26 hours.
          description: Take a backup, and schedule daily backups with --backup-dir.
          runbook: backup.md#back-up

      # A schedule tries again at least every 15 minutes, so one failure alone raises no alert.
      - alert: MonikerBackupsFail
        expr: increase(moniker_backup_failures_total[20m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Backups keep failing on the node at {{ $labels.instance }}.
          description: moniker admin status and the node's log show why.
          runbook: backup.md#back-up

      # A single 429 counts as a limit for five minutes, and raises no alert.
      - alert: MonikerPushesFail
        expr: moniker_push_failing + moniker_push_limited > 0
        for: 8m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} cannot push, or the ntfy server keeps limiting its pushes.
          description: moniker admin status shows why, and whether phones still ring.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerPushesDropped
        expr: sum by (job, namespace, cluster) (increase(moniker_push_dropped_total[15m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node of {{ or $labels.cluster $labels.namespace $labels.job }} has dropped pushes that it could not send within 15 minutes.
          description: Users have missed them, unless another voter stood in. If the ntfy server limits the rate, exempt the nodes from its limit.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerClientsOverBudget
        expr: increase(moniker_ssh_over_budget_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} keeps disconnecting clients that hold too much memory.
          description: moniker_ssh_client_bytes shows how much they hold. Ban them, or give the node more memory.
          runbook: reference.md#memory-of-connections

      - alert: MonikerConnectionsRefused
        expr: rate(moniker_ssh_refused_total[2m]) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} refuses {{ $value | humanize }} connections a second.
          description: This is a flood, or limit.address or limit.connections is too low.
          runbook: troubleshooting.md#what-to-do-when

      - alert: MonikerAllRefused
        expr: increase(moniker_ssh_refused_total[10m]) > 3 and increase(moniker_ssh_proven_total[10m]) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The node at {{ $labels.instance }} refuses connections, and no client logs in.
          description: Its log shows why. Behind a load balancer, check that --proxy-from has the balancer's address, and that it sends the PROXY header.
          runbook: containers.md#load-balancers

      - alert: MonikerCodesGuessed
        expr: sum by (job, namespace, cluster) (increase(moniker_codes_wrong_total[30m])) > 20
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Clients of {{ or $labels.cluster $labels.namespace $labels.job }} enter many wrong codes for /key add.
          description: A client may be guessing. Find it in the log, and ban it.
          runbook: access.md#moderation
