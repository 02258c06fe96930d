// Package view provides this node's local view of the cluster's leader, voters and members.
//
// There are two lists of nodes. The members in the replicated state reflect the operators' decisions. The servers in
// raft's configuration determine whose votes count. The leader updates the servers to match the members (see package
// membership). On any given node, either list may be ahead of the other.
//
// # Invariants
//
//   - No method waits for the state lock or for raft's main loop, because the methods are called while handling
//     raft's own messages and connections.
//   - Raft's goroutines start before raft.NewRaft returns, so methods may be called before SetRaft. Until then, the
//     view reports no leader, no servers and term zero.
//   - Results may be stale. Callers that need the latest state must call leader.Reader.Read first.
package view

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/replica"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// View is what one node knows of the cluster. Its methods are safe for concurrent use.
type View struct {
	// DiskStall returns how long this node's disk has been stalled, or zero if it is not. It must not block, and must
	// be set before raft starts.
	DiskStall func() time.Duration

	self    id.Node
	machine *replica.Machine
	log     raft.LogStore
	raft    atomic.Pointer[raft.Raft]

	storedNames atomic.Pointer[map[id.Node]string]
}

// New returns a View for the given node, backed by its state machine and log.
func New(self id.Node, machine *replica.Machine, log raft.LogStore) *View {
	return &View{self: self, machine: machine, log: log, DiskStall: func() time.Duration { return 0 }}
}

// SetRaft records that raft has started.
func (v *View) SetRaft(r *raft.Raft) { v.raft.Store(r) }

// Raft returns the running raft, or nil before SetRaft.
func (v *View) Raft() *raft.Raft { return v.raft.Load() }

// Term returns the newest term that this node has seen.
func (v *View) Term() uint64 {
	if r := v.Raft(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// CommitIndex returns the newest entry that this node knows to be committed.
func (v *View) CommitIndex() uint64 {
	if r := v.Raft(); r != nil {
		return r.CommitIndex()
	}
	return 0
}

// LastIndex returns the index at which this node's log or snapshot ends. Raft must have started. It also consults the
// store and the state, because raft's own LastIndex lags briefly after entries are stored or a snapshot is restored.
func (v *View) LastIndex() uint64 {
	stored, _ := v.log.LastIndex() // zero after an error
	return max(stored, v.Raft().LastIndex(), uint64(v.Applied()))
}

// Applied returns the index of the last applied entry.
func (v *View) Applied() id.Index { return v.machine.Summary().Applied }

// Level returns the feature level of the state.
func (v *View) Level() uint64 { return v.machine.Summary().Level }

// Leader returns the current leader as known to this node. self is true if this node is the leader.
//
// A node whose disk is stalled knows no leader, because raft waits for the disk and cannot learn of an election. Such
// a node therefore behaves as a cut-off node does: it sends no renewals or commands, and stops serving.
func (v *View) Leader() (node id.Node, self, ok bool) {
	r := v.Raft()
	if r == nil || v.DiskStall() > 0 || v.TimedOutLeader() != "" {
		return "", false, false
	}
	_, server := r.LeaderWithID()
	return id.Node(server), id.Node(server) == v.self, server != ""
}

// TimedOutLeader returns the address of a leader that raft still reports although its heartbeat timeout has passed,
// or "" if there is none. Raft v1.7.3 forgets a silent leader only on followers. A node that campaigned after
// TimeoutNow and lost records the winner as leader but stays a candidate, so it never forgets that leader. Raft must
// have started.
func (v *View) TimedOutLeader() raft.ServerAddress {
	r := v.Raft()
	leader, _ := r.LeaderWithID()
	if r.State() != raft.Candidate || time.Since(r.LastContact()) < r.ReloadableConfig().HeartbeatTimeout {
		return ""
	}
	return leader
}

// IsLeader reports whether this node is the raft leader.
func (v *View) IsLeader() bool {
	r := v.Raft()
	return r != nil && r.State() == raft.Leader
}

// IsLeaderInTerm reports whether this node is the raft leader in the given term.
func (v *View) IsLeaderInTerm(term uint64) bool { return v.IsLeader() && v.Term() == term }

// WatchLeader calls changed when raft learns of a leader or loses one, until ctx ends. Raft must have started.
func (v *View) WatchLeader(ctx context.Context, changed func()) {
	changes := make(chan raft.Observation, 16)
	o := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		_, is := o.Data.(raft.LeaderObservation)
		return is
	})
	v.Raft().RegisterObserver(o)
	defer v.Raft().DeregisterObserver(o)
	for {
		select {
		case <-ctx.Done():
			return
		case <-changes:
			changed()
		}
	}
}

// Servers returns the servers in this node's latest raft configuration, which may not be committed yet.
func (v *View) Servers() []raft.Server {
	r := v.Raft()
	if r == nil {
		return nil
	}
	return r.GetConfiguration().Configuration().Servers
}

// Server looks up a node in raft's latest configuration.
func (v *View) Server(node id.Node) (raft.Server, bool) {
	for _, s := range v.Servers() {
		if s.ID == raft.ServerID(node) {
			return s, true
		}
	}
	return raft.Server{}, false
}

// IsServer reports whether the node is in raft's latest configuration.
func (v *View) IsServer(node id.Node) bool {
	_, ok := v.Server(node)
	return ok
}

// HasVote reports whether the node is a voter in raft's latest configuration, even if the state marks it as removed.
func (v *View) HasVote(node id.Node) bool { return slices.Contains(v.Voters(), node) }

// Voters returns the voters in raft's latest configuration.
func (v *View) Voters() (voters []id.Node) {
	for _, s := range v.Servers() {
		if s.Suffrage == raft.Voter {
			voters = append(voters, id.Node(s.ID))
		}
	}
	return voters
}

// VoterAddress returns a voter's address in raft's configuration. ok is false if the node is not a voter or was
// removed.
func (v *View) VoterAddress(node id.Node) (addr raft.ServerAddress, ok bool) {
	s, ok := v.Server(node)
	return s.Address, ok && s.Suffrage == raft.Voter && !v.IsRemoved(node)
}

// IsNonVoterOrRemoved reports whether the state marks the node as a non-voter or as removed. Raft may still count its
// vote.
func (v *View) IsNonVoterOrRemoved(node id.Node) bool {
	m, known := v.Member(node)
	return known && m.Role != member.Voter
}

// Members returns the members in the state, including removed members. The caller must not modify the result.
func (v *View) Members() []member.Member { return v.machine.Summary().Members }

// Member returns a node from the state, even if it was removed.
func (v *View) Member(node id.Node) (member.Member, bool) {
	for _, m := range v.Members() {
		if m.ID == node {
			return m, true
		}
	}
	return member.Member{}, false
}

// AbsentAt returns the log index as of which the given node is known to be absent from the state. That is the local
// applied index. It returns zero if the state has a record of the node.
func (v *View) AbsentAt(node id.Node) id.Index {
	sum := v.machine.Summary()
	if slices.ContainsFunc(sum.Members, func(m member.Member) bool { return m.ID == node }) {
		return 0
	}
	return sum.Applied
}

// IsRemoved reports whether the state shows a node as removed.
func (v *View) IsRemoved(node id.Node) bool {
	m, ok := v.Member(node)
	return ok && m.Role == member.Removed
}

// IsMember reports whether the node is a current member in the state or is in raft's configuration. The configuration
// may include nodes that the state does not have yet.
func (v *View) IsMember(node id.Node) bool {
	m, known := v.Member(node)
	return (known && m.Role != member.Removed) || v.IsServer(node)
}

// Nodes returns all nodes that are current members in the state or are in raft's configuration.
func (v *View) Nodes() (all []id.Node) {
	for _, s := range v.Servers() {
		all = append(all, id.Node(s.ID))
	}
	for _, m := range v.Members() {
		if m.Role != member.Removed && !slices.Contains(all, m.ID) {
			all = append(all, m.ID)
		}
	}
	return all
}

// HasJoined reports whether this node has received the entry that adds it to the cluster.
func (v *View) HasJoined() bool {
	_, known := v.Member(v.self)
	return known || v.IsServer(v.self)
}

// AnyNodeLacksLevel reports whether some node does not support the feature level. It also checks removed nodes that
// are still in raft's configuration. Raising the level would halt such a node, and the cluster may still need its
// vote.
func (v *View) AnyNodeLacksLevel(level uint64) bool {
	return slices.ContainsFunc(v.Members(), func(m member.Member) bool {
		return m.Version < level && (m.Role != member.Removed || v.IsServer(m.ID))
	})
}
