package monitor

import (
	"runtime"

	"moniker/cluster"
	"moniker/cmd/moniker/node/resources"
	"moniker/fsm"
	"moniker/sshfront"
	"moniker/sshfront/chat/calls/pushstate"
)

// AddNodeMetrics registers the metrics of a node, its archive and its data directory.
func AddNodeMetrics(e *Exporter, n *cluster.Node, dir, clusterID, release string) {
	e.Add(func() []Metric { return nodeMetrics(withSuspension(n.Counts(), n.View)) })
	e.Add(func() []Metric { return archiveMetrics(n.Archive().Report()) })
	e.Add(func() []Metric { return machineMetrics(dir, release) })
	info := clusterInfoMetric(clusterID)
	e.Add(func() []Metric { return []Metric{info} })
}

// withSuspension reports a serving node as starting while logins are suspended, so that the alert for a node that
// cannot serve its users rings.
func withSuspension(c cluster.Counts, view func(func(*fsm.State))) cluster.Counts {
	if c.HealthState == cluster.HealthGauge(cluster.Serving) && fsm.Query(view, (*fsm.State).LoginsSuspended) {
		c.HealthState = cluster.HealthGauge(cluster.Starting)
	}
	return c
}

// machineMetrics returns the metrics for build information and for the free space in the data directory.
func machineMetrics(dir, release string) []Metric {
	build := gauge("moniker_build_info", "always 1; the labels show the release and Go version", 1)
	build.Labels = map[string]string{"version": release, "goversion": runtime.Version()}
	return []Metric{build, gauge("moniker_disk_free_bytes", "free space for the data directory; -1 if unknown", resources.FreeDiskBytes(dir))}
}

// clusterInfoMetric returns an info metric that carries the cluster ID. The label is not named "cluster", because
// many scrapers add a label of that name.
func clusterInfoMetric(id string) Metric {
	info := gauge("moniker_cluster_info", "always 1; the label shows the cluster id", 1)
	info.Labels = map[string]string{"cluster_id": id}
	return info
}

// nodeMetrics converts a node's counters to Prometheus metrics.
func nodeMetrics(c cluster.Counts) []Metric {
	lag := secondsGauge("moniker_lag_seconds", "how long this node has not applied an entry that another node has; -1 without a majority", c.Lag)
	if c.Lag < 0 {
		lag.Value = -1000
	}
	stalled := counter("moniker_disk_stalled_seconds_total", "time for which this node has not served because its disk was stalled", c.DiskStalled)
	stalled.Milli = true
	return []Metric{
		counter("moniker_applied_entries_total", "log entries applied by this node", c.Applied),
		counter("moniker_proposed_commands_total", "commands proposed by this node", c.Proposed),
		counter("moniker_resent_commands_total", "commands that this node resent to a leader", c.Resent),
		counter("moniker_leader_changes_total", "changes of leader or term seen by this node", c.LeaderChanges),
		counter("moniker_times_leading_total", "times this node became the leader", c.TimesLeading),
		counter("moniker_failovers_total", "elections that this node started at once because a majority had lost the leader", c.Failovers),
		counter("moniker_incarnations_lost_total", "times the cluster declared this node dead while it was running", c.IncarnationsLost),
		counter("moniker_times_waiting_total", "times this node lost the majority and queued its users' input", c.TimesWaiting),
		counter("moniker_times_read_only_total", "times this node became read-only because its lease may have expired", c.TimesReadOnly),
		counter("moniker_reads_confirmed_total", "linearizable reads that succeeded", c.ReadsConfirmed),
		counter("moniker_snapshots_taken_total", "snapshots taken by this node", c.SnapshotsTaken),
		counter("moniker_snapshots_installed_total", "snapshots received from a leader", c.SnapshotsInstalled),
		counter("moniker_feed_lost_events_total", "events dropped because a reader on this node was too slow", c.FeedLost),
		counter("moniker_messages_total", "messages from all nodes that this node has applied", c.Messages),
		counter("moniker_other_cluster_calls_total", "times a node of another cluster dialled this node", c.OtherClusterCalls),
		gauge("moniker_other_cluster_addresses", "node addresses at which another cluster answers", c.TakenAddresses),
		gauge("moniker_log_bytes", "size of raft.db, the Raft log; -1 if unknown", c.LogBytes),
		gauge("moniker_disk_reserve_bytes", "free space below which this node's disk counts as full; 0 if unknown", c.DiskReserve),
		gauge("moniker_disk_low", "1 while this node's disk is almost full or full", c.DiskLow),
		stalled,
		gauge("moniker_refuses_messages", "1 while this node refuses new messages because too many disks are full", c.RefusesMessages),
		gauge("moniker_erased_text_timestamp_seconds", "Unix time since which this node's files may contain erased text; 0 if none", c.ErasedTextSince),
		gauge("moniker_erased_text_overdue", "1 while erased text has stayed in this node's files longer than erase.within", c.ErasedTextOverdue),
		gauge("moniker_pending_commands", "commands of this node that are not applied yet", c.OutboxPending),
		gauge("moniker_sessions", "user sessions on this node", c.Sessions),
		gauge("moniker_leads", "1 while this node is the leader", c.Leads),
		gauge("moniker_has_leader", "1 while this node knows the leader", c.HasLeader),
		gauge("moniker_voters", "voters known to this node", c.Voters),
		gauge("moniker_voters_up", "voters that answered in the last seconds, including this node", c.VotersUp),
		lag,
		gauge("moniker_standing", "node state: 0 serving, 1 waiting for a majority, 2 read-only, 3 lost or removed, 4 starting", c.HealthState),
		gauge("moniker_term", "raft term known to this node", c.Term),
		gauge("moniker_ready", "1 once this node has served users", c.Ready),
		gauge("moniker_feature_level", "feature level of the cluster", c.Level),
		secondsGauge("moniker_clock_ahead_seconds", "how far this node's clock is ahead of the others; 0 if unknown", c.ClockAhead),
	}
}

// archiveMetrics converts an archive report to Prometheus metrics.
func archiveMetrics(a cluster.ArchiveReport) []Metric {
	queue := gauge("moniker_archive_queue_ratio", "how full the archive's write queue is, from 0 to 1", int64(a.Queued)*10)
	queue.Milli = true
	return []Metric{
		gauge("moniker_archive_messages", "messages in this node's archive", a.Messages),
		gauge("moniker_archive_bytes", "size of the archive on the disk", a.FileBytes),
		gauge("moniker_archive_gaps", "log ranges missing from the archive, which hide older messages", int64(len(a.Gaps))),
		gauge("moniker_archive_holes", "log ranges in which the archive lacks damaged messages", int64(len(a.Holes))),
		gauge("moniker_archive_unfillable_ranges", "gaps and holes that no node can backfill; they need an operator", int64(len(a.Unfillable))),
		boolGauge("moniker_archive_waiting", "1 while a gap or hole cannot be backfilled yet, as when a node is down", a.Waits != "" && a.Seeking()),
		gauge("moniker_archive_lost_ranges", "log ranges whose loss was accepted", int64(len(a.Lost))),
		gauge("moniker_archive_unindexed_messages", "messages not indexed yet, which slow down searches", a.Unindexed),
		queue,
		boolGauge("moniker_archive_failing", "1 while the archive cannot be written", a.Trouble != ""),
	}
}

// SSHMetrics converts the SSH server's counters to Prometheus metrics.
func SSHMetrics(c sshfront.Counts) []Metric {
	return []Metric{
		gauge("moniker_ssh_connections", "open SSH connections", c.Connections),
		gauge("moniker_ssh_unproven_connections", "open SSH connections that have not authenticated yet", c.Unproven),
		counter("moniker_ssh_accepted_total", "SSH connections accepted", c.Accepted),
		counter("moniker_ssh_refused_total", "SSH connections refused by a limit, or for a missing or forbidden PROXY header", c.RefusedConnections),
		counter("moniker_ssh_handshakes_failed_total", "SSH connections that ended before authentication, except health checks", c.HandshakesFailed),
		counter("moniker_ssh_handshakes_late_total", "failed handshakes that timed out", c.HandshakesLate),
		counter("moniker_ssh_handshakes_gave_way_total", "failed handshakes that were evicted for a new connection", c.HandshakesEvicted),
		counter("moniker_ssh_proven_total", "SSH connections that authenticated", c.Proven),
		counter("moniker_sessions_begun_total", "sessions that got a nickname", c.SessionsBegun),
		counter("moniker_sessions_ended_total", "sessions with a nickname that ended", c.SessionsEnded),
		counter("moniker_names_refused_total", "refused requests for a nickname", c.NicksRefused),
		counter("moniker_turned_away_total", "handshakes, sessions and commands refused because of a ban or the allowlist", c.TurnedAway),
		counter("moniker_codes_wrong_total", "wrong codes for adding a key; many suggest guessing", c.CodesWrong),
		counter("moniker_lines_said_total", "committed messages of this node's users", c.LinesSaid),
		counter("moniker_lines_held_back_total", "messages delayed by the rate limit", c.LinesHeldBack),
		counter("moniker_skipped_events_total", "events that a user's session was too slow to show", c.Skipped),
		counter("moniker_ssh_evicted_total", "SSH connections closed by this node because of a fault", c.Evicted),
		counter("moniker_ssh_evicted_silent_total", "SSH connections closed because they did not answer keepalives", c.EvictedSilent),
		counter("moniker_ssh_evicted_stuck_total", "SSH connections closed because a write did not finish", c.EvictedStuck),
		counter("moniker_ssh_evicted_idle_total", "SSH connections closed because they opened no session", c.EvictedIdle),
		counter("moniker_ssh_evicted_rekeys_total", "SSH connections closed because of too many key exchanges", c.EvictedRekeys),
		counter("moniker_ssh_evicted_floods_total", "SSH connections closed because of too many requests", c.EvictedFloods),
		gauge("moniker_ssh_client_bytes", "bytes that SSH connections hold beyond the first MiB of each", c.ClientBytes),
		counter("moniker_ssh_over_budget_total", "times that an SSH connection held too much memory, and lost sessions or was closed", c.OverBudget),
	}
}

// PushMetrics returns the metrics of a node's pushes. enabled reports whether the node has --push.
func PushMetrics(c sshfront.Counts, enabled bool) []Metric {
	return []Metric{
		boolGauge("moniker_push_enabled", "1 if this node has --push", enabled),
		counter("moniker_push_sent_total", "pushes that the ntfy server accepted, including users' tests", c.PushesSent),
		counter("moniker_push_failures_total", "requests to the ntfy server that failed or were refused", c.PushesFailed),
		counter("moniker_push_dropped_total", "unread messages that could not be pushed within 15 minutes, counted for each recipient", c.PushesDropped),
	}
}

// PushStateMetrics returns the metrics that show whether a voter can push.
func PushStateMetrics(s pushstate.State) []Metric {
	return []Metric{
		boolGauge("moniker_push_failing", "1 while this node is a voter and cannot push; 'admin status' shows why", s == pushstate.Failing),
		boolGauge("moniker_push_limited", "1 while this node is a voter and the ntfy server limits its pushes", s == pushstate.Limited),
	}
}

// BackupMetrics returns the metrics of a node's backups, given the Unix time of the last successful backup and the
// number of failures.
func BackupMetrics(last, failures int64) []Metric {
	return []Metric{
		gauge("moniker_last_backup_timestamp_seconds", "Unix time of the newest good backup that this node created or saw in --backup-dir; 0 if none", last),
		counter("moniker_backup_failures_total", "backups of this node that failed, scheduled or by 'admin backup'; a scheduled backup that hangs counts once a minute", failures),
	}
}

func counter(name, help string, value int64) Metric {
	return Metric{Name: name, Help: help, Kind: Counter, Value: value}
}

func secondsGauge(name, help string, milliseconds int64) Metric {
	return Metric{Name: name, Help: help, Kind: Gauge, Value: milliseconds, Milli: true}
}

func boolGauge(name, help string, value bool) Metric {
	if value {
		return gauge(name, help, 1)
	}
	return gauge(name, help, 0)
}

func gauge(name, help string, value int64) Metric {
	return Metric{Name: name, Help: help, Kind: Gauge, Value: value}
}
