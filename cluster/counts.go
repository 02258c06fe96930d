package cluster

// Counts has the counters of a node since it started, which only rise, and some current
// values.
type Counts struct {
	Applied            int64 // log entries applied here
	Proposed           int64 // commands added to this node's stream
	Resent             int64 // how often a command was sent to a leader again
	LeaderChanges      int64 // how often this node saw a new leader or a new term
	TimesLeading       int64 // how often this node became leader
	Failovers          int64 // how often it stood for election because a majority had lost the leader, before raft's time-out
	IncarnationsLost   int64 // how often other nodes ended its incarnation while it ran: expired, replaced or removed
	TimesWaiting       int64 // how often users' input began to wait for the leader
	TimesReadOnly      int64 // how often its lease may have ended
	ReadsConfirmed     int64 // linearizable reads answered
	SnapshotsTaken     int64 // snapshots written of its own state
	SnapshotsInstalled int64 // snapshots of a leader that replaced its state
	FeedLost           int64 // events that readers of the feed missed, because they fell behind or a snapshot was restored
	Messages           int64 // messages of users of all nodes that were applied here
	OtherClusterCalls  int64 // how often a node of another cluster dialled this one

	LogBytes       int64 // current size of the file with the log; -1 if it is not known
	OutboxPending  int64 // commands in the stream that are not applied yet
	Sessions       int64 // users with a session here
	Leads          int64 // 1 while this node leads, else 0
	Standing       int64 // 0 serving, 1 waiting, 2 read-only, 3 lost or removed, 4 starting
	Term           int64 // raft's term, as this node knows it
	Ready          int64 // 1 once the node has served (see Node.Ready), else 0
	Level          int64 // the cluster's feature level, as this node knows it
	HasLeader      int64 // 1 while this node knows the leader, else 0
	Voters         int64 // voters in raft's newest configuration here
	VotersUp       int64 // those that answered this node when it last asked, some seconds ago; it counts itself
	Lag            int64 // milliseconds for which another node has had an entry that is not applied here; -1 if that is not known
	ClockAhead     int64 // milliseconds that its wall clock is ahead of the other nodes'; zero if that is not known
	TakenAddresses int64 // addresses of members at which another cluster answers

	ErasedTextSince   int64 // Unix time in seconds since which its files may have erased text; zero if they have none
	ErasedTextOverdue int64 // 1 while that is longer than erase.within, else 0

	DiskReserve     int64 // bytes of its disk that new messages leave free; zero if that is not known
	DiskLow         int64 // 1 while its disk is almost full or full, else 0
	RefusesMessages int64 // 1 while it refuses new messages because of full disks, else 0
}

// standingGauge returns a standing as a metric value. The numbers are append-only.
func standingGauge(s Standing) int64 {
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

func gauge(is bool) int64 {
	if is {
		return 1
	}
	return 0
}
