// Package view answers who leads, who votes and who is a member, as far as this node knows.
//
// A node has two lists of the nodes. The members in the state are what operators have decided. The
// servers in raft's configuration are those whose votes count. The leader brings the second in line
// with the first (see package membership), and either may be ahead on any one node.
//
// # Invariants
//
//   - No answer waits for the state's lock or for raft's main loop, because raft's own messages and
//     connections ask here.
//   - Raft's goroutines run before raft.NewRaft returns. Until SetRaft, there is no leader, no server
//     and no term.
//   - Answers may be stale. A decision that needs the newest state calls leader.Reader.Read first.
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
	self    id.Node
	machine *replica.Machine
	log     raft.LogStore
	raft    atomic.Pointer[raft.Raft]

	storedNames atomic.Pointer[map[id.Node]string]
}

// New returns the view of the node self, which has this machine and log.
func New(self id.Node, machine *replica.Machine, log raft.LogStore) *View {
	return &View{self: self, machine: machine, log: log}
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

// NewestEntry returns the index at which this node's log or snapshot ends. Raft must have started.
// Its own count lags for a moment after the store has entries, or the state has a snapshot.
func (v *View) NewestEntry() uint64 {
	stored, _ := v.log.LastIndex() // zero after an error
	return max(stored, v.Raft().LastIndex(), uint64(v.Applied()))
}

// Applied returns the newest entry in the state.
func (v *View) Applied() id.Index { return v.machine.Summary().Applied }

// Level returns the feature level of the state.
func (v *View) Level() uint64 { return v.machine.Summary().Level }

// Leader returns the leader that this node knows of. self is true if that is this node.
func (v *View) Leader() (node id.Node, self, ok bool) {
	r := v.Raft()
	if r == nil || v.LostLeader() != "" {
		return "", false, false
	}
	_, server := r.LeaderWithID()
	return id.Node(server), id.Node(server) == v.self, server != ""
}

// LostLeader returns the address of a leader that raft still names after its heartbeat time-out, or "". In raft
// v1.7.3, a candidate by TimeoutNow records the winner of its term and stays a candidate. Only a follower
// forgets a silent leader. Raft must have started.
func (v *View) LostLeader() raft.ServerAddress {
	r := v.Raft()
	leader, _ := r.LeaderWithID()
	if r.State() != raft.Candidate || time.Since(r.LastContact()) < r.ReloadableConfig().HeartbeatTimeout {
		return ""
	}
	return leader
}

// Leads reports whether raft is the leader on this node.
func (v *View) Leads() bool {
	r := v.Raft()
	return r != nil && r.State() == raft.Leader
}

// LeadsIn reports whether raft is the leader on this node, in this term.
func (v *View) LeadsIn(term uint64) bool { return v.Leads() && v.Term() == term }

// WatchLeader calls changed when the result of Leader may have changed, until ctx ends. Raft must
// have started.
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

// Servers returns raft's newest configuration here, which may not be committed yet.
func (v *View) Servers() []raft.Server {
	r := v.Raft()
	if r == nil {
		return nil
	}
	return r.GetConfiguration().Configuration().Servers
}

// Server returns a node from Servers.
func (v *View) Server(node id.Node) (raft.Server, bool) {
	for _, s := range v.Servers() {
		if s.ID == raft.ServerID(node) {
			return s, true
		}
	}
	return raft.Server{}, false
}

// IsServer reports whether Servers has a node.
func (v *View) IsServer(node id.Node) bool {
	_, ok := v.Server(node)
	return ok
}

// HasVote reports whether Servers has a node as a voter. It may have been removed from the state.
func (v *View) HasVote(node id.Node) bool { return slices.Contains(v.Voters(), node) }

// Voters returns the voters in Servers.
func (v *View) Voters() (voters []id.Node) {
	for _, s := range v.Servers() {
		if s.Suffrage == raft.Voter {
			voters = append(voters, id.Node(s.ID))
		}
	}
	return voters
}

// VoterAt returns raft's address of a voter. ok is false if the node is no voter or was removed.
func (v *View) VoterAt(node id.Node) (addr raft.ServerAddress, ok bool) {
	s, ok := v.Server(node)
	return s.Address, ok && s.Suffrage == raft.Voter && !v.IsRemoved(node)
}

// IsOutgoing reports whether the state says that a node shall have no vote. Raft may still count its vote.
func (v *View) IsOutgoing(node id.Node) bool {
	m, known := v.Member(node)
	return known && m.Role != member.Voter
}

// Members returns the nodes in the state, with the removed ones. The caller must not change them.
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

// AbsentAt returns the applied index of a state that does not have a node, or zero if it has it.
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

// IsMember reports whether the state or Servers has a node as a member. Servers may have members that
// the state does not have yet.
func (v *View) IsMember(node id.Node) bool {
	m, known := v.Member(node)
	return (known && m.Role != member.Removed) || v.IsServer(node)
}

// Nodes returns all nodes of which IsMember is true.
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

// HasJoined reports whether this node has received the entry with itself.
func (v *View) HasJoined() bool {
	_, known := v.Member(v.self)
	return known || v.IsServer(v.self)
}

// IsHeldBack reports whether a node does not know a feature level. A removed node counts as long as
// raft needs its vote, because it would stop.
func (v *View) IsHeldBack(level uint64) bool {
	return slices.ContainsFunc(v.Members(), func(m member.Member) bool {
		return m.Version < level && (m.Role != member.Removed || v.IsServer(m.ID))
	})
}
