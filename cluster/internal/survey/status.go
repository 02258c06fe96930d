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

// farBehind is the lag from which a node counts as behind.
const farBehind = 10 * time.Second

// NodeStatus is what is known of one node.
type NodeStatus struct {
	Name      string // its address for nodes, if the node that was asked has not applied the entry with its name
	ID        id.Node
	Peer, SSH string
	Leader    bool
	Voter     bool          // raft's configuration has it as a voter
	Leaving   bool          // it was removed, but raft still counts its vote, so it must keep running
	Reachable bool          // it answered now, or is the node that was asked
	Unheard   time.Duration // while not Reachable: time since it last answered this node or renewed its lease; negative if not known
	Applied   id.Index      // zero if it did not answer
	Lag       time.Duration // for how long, at least, another node has had an entry that it has not applied; zero if it did not answer
	Sessions  int           // zero if it did not answer
	Release   string        // the version of its program; empty if it did not answer, or runs release 0.1.0
	Knows     uint64        // the newest feature level that it knows; zero if it has never run
	Ahead     time.Duration // how far its wall clock is ahead of the others'; zero if that is not known
	Admits    bool          // it has the key of the CA, with which nodes are admitted; false if it did not answer or runs release 0.1.0
	HostKeys  uint64        // the version of its SSH host keys; zero if it did not answer
	Stale     bool          // raft's configuration there has lost a change of members, so it does not stand for election

	NotServing string // why it accepts no lines: starting, waiting, read-only or lost; empty if it serves or did not answer

	ErasedSince   time.Time // since when its files may have erased text; zero if they have none, or it did not answer
	ErasedOverdue bool      // for longer than erase.within

	ErasedBySize peer.ErasedBySize // zero if it did not answer

	CA transport.CAVersion // the CA that it uses; zero if it did not answer or runs release 0.1.0

	Disk store.Space // zero if it did not answer or runs a release up to 0.3.0

	Archive *peer.Archive // nil if it did not answer or has none
}

// ArchiveIsUnwell reports whether the node's archive has a gap or a hole, or cannot be written.
func (s NodeStatus) ArchiveIsUnwell() bool {
	return s.Archive != nil && (!s.Archive.Complete() || s.Archive.Trouble != "")
}

// ClockIsWrong reports whether the node's wall clock is far from the others'.
func (s NodeStatus) ClockIsWrong() bool { return s.Ahead.Abs() >= timing.WrongClock }

// IsBehind reports whether the node answers, but lacks entries that others have had for a while.
func (s NodeStatus) IsBehind() bool { return s.Lag >= farBehind }

// Serves reports whether the node answers, and accepts the lines of its users.
func (s NodeStatus) Serves() bool { return s.Reachable && s.NotServing == "" }

// State returns one word for the node: unreachable, leaving, behind, the word of NotServing, leader or up.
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
	Self   string // name of the node that was asked
	Leader string // name of the leader; empty if none is known
	Term   uint64
	Quorum bool // a leader is known and a majority of voters answers
	Time   id.Time
	Level  uint64       // the cluster's feature level
	Nodes  []NodeStatus // sorted by name
	Slow   *Slow        // what makes the cluster slow for the node that was asked; nil if nothing does
	Waits  string       // why the node that was asked knows no leader, and what to do; empty if it knows one or has not found out yet

	Awaits  string // why the node that was asked admits no users yet; empty if it does
	Cluster string // the cluster's id
	Others  OtherClusters

	RefusesMessages bool // the node that was asked refuses new messages because of full disks
}

// Voters returns how many voters answer, and how many there are.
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

// Degraded returns the voters that do not serve or are behind, whose archive is unwell, or whose disk is low. With them
// the cluster survives fewer failures than its size promises.
func (s Status) Degraded() (voters []NodeStatus) {
	for _, n := range s.Nodes {
		if n.Voter && (!n.Serves() || n.IsBehind() || n.ArchiveIsUnwell() || n.Disk.IsLow()) {
			voters = append(voters, n)
		}
	}
	return voters
}

// OnlyOn returns the entries whose messages are lost with a node, because no other one that answers has them
// in its archive. That includes entries of which the node has only a part, until another node has copied that. A node that
// does not answer may have all that the others still look for.
func (s Status) OnlyOn(node id.Node) archival.Ranges {
	var own *peer.Archive
	var has, remains archival.Ranges
	var newest id.Index // the other nodes have later entries in their logs
	for _, n := range s.Nodes {
		switch {
		case n.ID == node:
			own = n.Archive
		case n.Archive != nil && !n.Leaving:
			c := n.Archive.Coverage
			if n.Archive.Trouble == "" { // it is about to write its queue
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

// Levels returns the feature level to which the cluster can be raised, which is the newest
// that all nodes know, the newest one that any node knows, and the nodes that do not know
// that one. A node that is leaving counts, because raft still needs its vote.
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
