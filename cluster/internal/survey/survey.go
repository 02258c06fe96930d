package survey

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/incarnation"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

const (
	measureEvery   = 5 * time.Second
	measureSoon    = 500 * time.Millisecond // while no leader is known
	measureTimeout = 3 * time.Second
)

// Survey asks all nodes for their reports. Its methods are safe for concurrent use.
type Survey struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	timing  *timing.Timing
	peers   *peer.Peers
	others  *Observer

	progress progress
}

// New returns a Survey.
func New(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, others *Observer) *Survey {
	return &Survey{env: env, view: v, machine: m, timing: t, peers: peers, others: others}
}

// Run measures the other nodes until ctx ends. After each round it decides the timing, logs what is
// slow and whether this node's clock is wrong, and calls measured.
func (s *Survey) Run(ctx context.Context, measured func()) {
	var logged troubles
	for ctx.Err() == nil {
		s.measure(ctx)
		s.logTroubles(&logged)
		measured()
		if _, _, known := s.view.Leader(); known {
			base.Pause(ctx, measureEvery)
		} else {
			base.Pause(ctx, measureSoon)
		}
	}
}

func (s *Survey) measure(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	voters, reports := s.view.Voters(), s.ask(ctx)
	s.progress.record(reports, s.env.Clock.Boot())
	answered := map[id.Node]bool{}
	for node, r := range reports {
		answered[node] = r != nil
	}
	s.timing.Asked(answered)
	s.timing.Decide(s.env.Self, voters)
}

// ask returns the reports of all nodes. That of a node that did not answer is nil.
func (s *Survey) ask(ctx context.Context) map[id.Node]*peer.Report {
	nodes, reports := s.view.Nodes(), map[id.Node]*peer.Report{}
	for i, r := range s.peers.Reports(ctx, nodes) {
		reports[nodes[i]] = r
	}
	return reports
}

// Recent returns how many voters answered in the last round of measurements, and the lag of this node.
// The lag is negative if it is not known, because a majority that does not answer may be ahead. Recent
// asks no node and does not block.
func (s *Survey) Recent() (votersUp int, lag time.Duration) {
	now, applied := s.env.Clock.Boot(), s.view.Applied()
	reports := map[id.Node]*peer.Report{}
	maps.Copy(reports, s.progress.last())
	reports[s.env.Self] = &peer.Report{Applied: applied} // also before the first round
	up, all := Status{Nodes: s.nodes(reports, now)}.Voters()
	lag = s.progress.lag(applied, now)
	if lag == 0 && up <= all/2 {
		lag = -1
	}
	return up, lag
}

// ClockAhead returns how far this node's wall clock is ahead of the others', or zero if that is not
// known.
func (s *Survey) ClockAhead() time.Duration { return s.timing.Clocks(s.env.Self)[s.env.Self] }

// Status asks all nodes for their reports, for less than a second if the cluster is fast, and returns
// what this node knows of the cluster. It leaves Waits empty.
func (s *Survey) Status(ctx context.Context) Status {
	ctx, cancel := s.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	asked := s.env.Clock.Boot()
	reports := s.ask(ctx)
	nodes := s.nodes(reports, asked)
	sum := s.machine.Summary()
	seen := s.machine.SinceSeen()
	clocks := s.timing.Clocks(s.env.Self)
	st := Status{Self: s.env.Name, Cluster: s.env.Cluster, Term: s.view.Term(), Time: sum.Time, Level: sum.Level, Nodes: nodes}
	for i := range nodes {
		n := &nodes[i]
		n.Ahead = clocks[n.ID]
		if n.Reachable {
			n.NotServing = s.notServing(n.ID, reports[n.ID])
		} else {
			n.Unheard = s.unheard(n.ID, seen)
		}
		if n.Leader {
			st.Leader = n.Name
		}
	}
	if cause, slow := s.slowest(); slow {
		st.Slow = &cause
	}
	st.Others, _ = s.others.Seen()
	up, all := st.Voters()
	st.Quorum = up > all/2 && st.Leader != ""
	return st
}

// nodes returns the nodes with their reports, which were asked for at a time of the boot clock. It
// leaves out Ahead, Unheard and NotServing.
func (s *Survey) nodes(reports map[id.Node]*peer.Report, asked time.Duration) []NodeStatus {
	nodes := s.members()
	for i := range nodes {
		n := &nodes[i]
		r := reports[n.ID]
		if r == nil {
			n.Leader = false
			continue
		}
		n.Reachable = true
		n.Applied = r.Applied
		n.Lag = s.progress.lag(r.Applied, asked)
		n.Sessions = int(r.Sessions)
		n.Admits = r.Admits
		n.HostKeys = r.HostKeys
		n.CA = r.CA
		n.Disk = r.Disk
		n.ErasedBySize = r.ErasedBySize
		n.Stale = r.LostConfiguration != 0
		if u := r.Unscrubbed; u.Since != 0 {
			n.ErasedSince, n.ErasedOverdue = time.UnixMilli(u.Since), u.Overdue
		}
		if r.Archive.Kept {
			n.Archive = &r.Archive
		}
		n.Release, n.Knows = r.Release, min(n.Knows, r.Level) // the state knows a new release only once the node has registered
	}
	return nodes
}

// members returns what this node knows of the nodes without asking them, sorted by name. It has every
// node whose vote raft counts: one that was removed, and one that the state does not have. The state
// lacks voters after a start without a majority, because no entry is known to be committed then.
func (s *Survey) members() (nodes []NodeStatus) {
	voters := s.view.Voters()
	leader, _, _ := s.view.Leader()
	for _, m := range s.view.Members() {
		if votes, removed := slices.Contains(voters, m.ID), m.Role == member.Removed; votes || !removed {
			nodes = append(nodes, NodeStatus{
				Name: m.Name, ID: m.ID, Peer: m.Peer, SSH: m.SSH, Leader: m.ID == leader, Voter: votes, Leaving: removed, Knows: m.Version,
			})
		}
	}
	for _, server := range s.view.Servers() {
		n := NodeStatus{Name: string(server.Address), ID: id.Node(server.ID), Peer: string(server.Address), Voter: true}
		if n.ID == s.env.Self {
			n.Name = s.env.Name
		}
		if server.Suffrage == raft.Voter && !slices.ContainsFunc(nodes, func(m NodeStatus) bool { return m.ID == n.ID }) {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b NodeStatus) int { return strings.Compare(a.Name, b.Name) })
	return nodes
}

// notServing returns the standing of a node unless it serves. Releases up to 0.3.0 do not report one, so the
// leader that they know and their lease decide.
func (s *Survey) notServing(node id.Node, r *peer.Report) string {
	switch {
	case r.Standing == incarnation.Serving.String():
		return ""
	case r.Standing != "":
		return r.Standing
	case r.Leader == "":
		return incarnation.Waiting.String()
	case !s.hasLease(node):
		return incarnation.ReadOnly.String()
	}
	return ""
}

func (s *Survey) hasLease(node id.Node) (live bool) {
	s.machine.View(func(state *fsm.State) {
		m, _ := state.Members().Member(node)
		live = state.Lease().Live(m.Incarnation)
	})
	return live
}

// unheard returns how long ago a node last answered this one or was seen in the log, whichever is
// later, or -1 if neither is known.
func (s *Survey) unheard(node id.Node, seen map[id.Node]time.Duration) time.Duration {
	since, known := seen[node]
	if answered, ok := s.peers.SinceAnswer(node); ok && (!known || answered < since) {
		return answered
	}
	if !known {
		return -1
	}
	return since
}
