package survey

import (
	"slices"
	"time"

	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/timing"
	"moniker/cluster/store"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/transport"
)

// lagThreshold is the lag at which a node counts as behind.
const lagThreshold = 10 * time.Second

// NodeStatus is the status of one node, as seen by the reporting node.
type NodeStatus struct {
	Name      string // falls back to the peer address if the reporting node has not applied the entry with the name
	ID        id.Node
	Peer, SSH string
	Leader    bool
	Voter     bool          // the node is a voter in raft's configuration
	Leaving   bool          // the node was removed, but raft still counts its vote, so it must keep running
	Reachable bool          // the node responded to this survey, or is the reporting node
	Unheard   time.Duration // for an unreachable node, the time since it last responded or renewed its lease; negative if unknown
	Applied   id.Index      // the node's applied index; zero if unreachable
	Lag       time.Duration // lower bound on how long the node has been missing an entry that another node has applied; zero if unreachable
	Sessions  int           // number of sessions on the node; zero if unreachable
	Release   string        // software version; empty if unreachable
	Knows     uint64        // highest feature level that the node supports; zero if it has never run
	Ahead     time.Duration // how far the node's wall clock is ahead of the other nodes' clocks; zero if unknown
	Admits    bool          // the node holds the CA key, so it can admit nodes; false if unreachable
	HostKeys  uint64        // version of the node's SSH host keys; zero if unreachable
	Stale     bool          // the node's raft configuration has lost a membership change, so the node does not campaign

	NotServing string // why the node accepts no messages: starting, waiting, read-only or lost; empty if serving or unreachable

	ErasedSince   time.Time // since when the node's files may contain erased text; zero if they contain none or the node is unreachable
	ErasedOverdue bool      // erased text has remained for longer than erase.within

	ErasedBySize peer.ErasedBySize // messages erased by the size limit; zero if unreachable

	CA transport.CAVersion // the CA that the node uses; zero if unreachable

	Disk store.Space // disk space; zero if unreachable

	Archive *peer.Archive // nil if the node is unreachable or has no archive

	DiskStall time.Duration // how long the node's disk has been stalled; zero if it is not, or if unknown

	BackupFailure peer.BackupFailure // zero if unreachable
	Push          peer.PushReport    // zero if unreachable
}

// BackupsFail reports whether the node's scheduled backups fail.
func (s NodeStatus) BackupsFail() bool { return s.BackupFailure.Cause != "" }

// ArchiveIsUnwell reports whether the node's archive has a gap or a hole, or cannot be written.
func (s NodeStatus) ArchiveIsUnwell() bool {
	return s.Archive != nil && (!s.Archive.Complete() || s.Archive.Trouble != "")
}

// ClockIsWrong reports whether the node's wall clock is far from the others'.
func (s NodeStatus) ClockIsWrong() bool { return s.Ahead.Abs() >= timing.ClockSkewThreshold }

// IsBehind reports whether the node is reachable but lags behind the other nodes by at least lagThreshold.
func (s NodeStatus) IsBehind() bool { return s.Lag >= lagThreshold }

// Serves reports whether the node is reachable and accepts messages from its users.
func (s NodeStatus) Serves() bool { return s.Reachable && s.NotServing == "" }

// State summarizes the node's status as "unreachable", "leaving", "behind", "leader", "up", or the value of
// NotServing.
func (s NodeStatus) State() string {
	switch {
	case !s.Reachable:
		return "unreachable"
	case s.Leaving:
		return "leaving"
	case s.IsBehind():
		return "behind"
	case !s.Serves():
		return s.NotServing
	case s.Leader:
		return "leader"
	}
	return "up"
}

// Status is the cluster as one node sees it.
type Status struct {
	Self   string // name of the reporting node
	Leader string // name of the leader; empty if none is known
	Term   uint64
	Quorum bool // a leader is known and a majority of voters answers
	Time   id.Time
	Level  uint64       // the cluster's feature level
	Nodes  []NodeStatus // sorted by name
	Slow   *Slow        // the disk or link that slows the reporting node down; nil if there is none
	Waits  string       // why the reporting node has no leader, with advice; empty if it has a leader or no explanation yet

	Awaits  string // why the reporting node does not admit users yet; empty if it admits them
	Cluster string // the cluster's id
	Others  OtherClusters

	RefusesMessages bool // the reporting node refuses new messages because of full disks
}

// Voters returns the number of reachable voters and the total number of voters.
func (s Status) Voters() (up, all int) {
	for _, n := range s.Nodes {
		if !n.Voter {
			continue
		}
		all++
		if n.Reachable {
			up++
		}
	}
	return up, all
}

// VotersServing returns how many voters serve their users.
func (s Status) VotersServing() (serving int) {
	for _, n := range s.Nodes {
		if n.Voter && n.Serves() {
			serving++
		}
	}
	return serving
}

// Degraded returns the voters that are not serving, are lagging, have an unhealthy archive, or are low on disk space.
// Such voters reduce the number of failures that the cluster can tolerate. Failing backups do not count.
func (s Status) Degraded() (voters []NodeStatus) {
	for _, n := range s.Nodes {
		if n.Voter && (!n.Serves() || n.IsBehind() || n.ArchiveIsUnwell() || n.Disk.IsLow()) {
			voters = append(voters, n)
		}
	}
	return voters
}

// OnlyOn returns the entry ranges whose messages would be lost if the given node were removed, because no other
// reachable node has archived them. If the node holds only part of a range, the range is included until another node
// has copied that part. An unreachable node is assumed to hold every range that the other nodes are still trying to
// backfill.
func (s Status) OnlyOn(node id.Node) archival.Ranges {
	var own *peer.Archive
	var has, remains archival.Ranges
	var newest id.Index // highest index applied by the other nodes; later entries are still in their logs
	for _, n := range s.Nodes {
		switch {
		case n.ID == node:
			own = n.Archive
		case n.Archive != nil && !n.Leaving:
			c := n.Archive.Coverage
			if n.Archive.Trouble == "" { // a writable archive will soon store its queued entries
				c.Through = max(c.Through, n.Applied)
			}
			has = append(has, c.Has()...)
			remains = slices.Concat(remains, c.Accepted(), n.Archive.Unfillable)
			newest = max(newest, n.Applied)
		}
	}
	lacked := archival.Ranges{}.With(archival.Range{Through: newest}).Without(has...)
	if own != nil {
		lacked = lacked.Within(archival.Ranges{{Through: own.Through}})
		remains = remains.Without(own.Has()...)
	}
	return lacked.Without(remains...)
}

// Levels returns the highest feature level that all nodes support (possible), the highest level that any node
// supports (newest), and the nodes that do not support the newest level. A leaving node is included, because raft
// still needs its vote.
func (s Status) Levels() (possible, newest uint64, behind []NodeStatus) {
	for i, n := range s.Nodes {
		newest = max(newest, n.Knows)
		if i == 0 || n.Knows < possible {
			possible = n.Knows
		}
	}
	for _, n := range s.Nodes {
		if n.Knows < newest {
			behind = append(behind, n)
		}
	}
	return max(possible, s.Level), newest, behind
}
