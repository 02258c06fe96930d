package cluster

// Counts holds a node's metrics: counters that increase monotonically since startup, and gauges.
type Counts struct {
	Applied            int64 // log entries applied by this node
	Proposed           int64 // commands added to this node's stream
	Resent             int64 // how often a command was sent to a leader again
	LeaderChanges      int64 // how often this node saw a new leader or a new term
	TimesLeading       int64 // how often this node became leader
	Failovers          int64 // elections that this node started before raft's timeout because a majority had lost the leader
	IncarnationsLost   int64 // how often other nodes ended this node's running incarnation, by expiry, replacement or removal
	TimesWaiting       int64 // how often the node entered the Waiting state, in which user input is queued
	TimesReadOnly      int64 // how often the node became read-only because its lease may have expired
	ReadsConfirmed     int64 // linearizable reads answered
	SnapshotsTaken     int64 // snapshots that this node took of its own state
	SnapshotsInstalled int64 // snapshots that this node installed from a leader
	FeedLost           int64 // events that readers of the feed missed, because they fell behind or a snapshot was restored
	Messages           int64 // chat messages applied by this node, including those posted on other nodes
	OtherClusterCalls  int64 // how often a node of another cluster dialled this one

	LogBytes       int64 // current size of the raft log file; -1 if unknown
	OutboxPending  int64 // commands in the stream that are not applied yet
	Sessions       int64 // user sessions on this node
	Leads          int64 // 1 while this node leads, else 0
	HealthState    int64 // the HealthGauge of the node's health state
	Term           int64 // raft's term, as this node knows it
	Ready          int64 // 1 once the node has become ready (see Node.Ready), else 0
	Level          int64 // the cluster's feature level, as this node knows it
	HasLeader      int64 // 1 while this node knows the leader, else 0
	Voters         int64 // voters in this node's latest raft configuration
	VotersUp       int64 // voters that responded to this node's latest poll a few seconds ago, including this node
	Lag            int64 // milliseconds by which this node lags behind another node in applying entries; -1 if unknown
	ClockAhead     int64 // milliseconds by which this node's wall clock is ahead of the other nodes' clocks; zero if unknown
	TakenAddresses int64 // addresses of members at which another cluster answers

	ErasedTextSince   int64 // Unix time in seconds at which this node's files began to hold erased text that may still be there; zero if they hold none
	ErasedTextOverdue int64 // 1 while erased text has remained on disk for longer than erase.within, else 0

	DiskReserve     int64 // bytes of disk space that new messages may not use; zero if unknown
	DiskLow         int64 // 1 while this node's disk is full or almost full, else 0
	RefusesMessages int64 // 1 while this node refuses new messages because of full disks, else 0
	DiskStalled     int64 // milliseconds for which this node has not served because its disk was stalled
}

// HealthGauge converts a health state to its metric value. Existing values must never be renumbered.
func HealthGauge(s HealthState) int64 {
	switch s {
	case Serving:
		return 0
	case Waiting:
		return 1
	case ReadOnly:
		return 2
	case Lost:
		return 3
	}
	return 4
}

func boolGauge(is bool) int64 {
	if is {
		return 1
	}
	return 0
}
