package survey

import (
	"context"
	"slices"
	"strings"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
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
	voters, nodes := s.view.Voters(), s.view.Nodes()
	answered := map[id.Node]bool{}
	for i, r := range s.peers.Reports(ctx, nodes) {
		answered[nodes[i]] = r != nil
	}
	s.timing.Asked(answered)
	s.timing.Decide(s.env.Self, voters)
}

// ClockAhead returns how far this node's wall clock is ahead of the others', or zero if that is not
// known.
func (s *Survey) ClockAhead() time.Duration { return s.timing.Clocks(s.env.Self)[s.env.Self] }

// Status asks all nodes for their reports, for less than a second if the cluster is fast, and returns
// what this node knows of the cluster. It leaves Waits empty.
func (s *Survey) Status(ctx context.Context) Status {
	ctx, cancel := s.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	sum, voters := s.machine.Summary(), s.view.Voters()
	st := Status{Self: s.env.Name, Cluster: s.env.Cluster, Term: s.view.Term(), Time: sum.Time, Level: sum.Level}
	// A removed node is shown as long as raft counts its vote.
	members := slices.DeleteFunc(slices.Clone(sum.Members), func(m member.Member) bool {
		return m.Role == member.Removed && !slices.Contains(voters, m.ID)
	})
	slices.SortFunc(members, func(a, b member.Member) int { return strings.Compare(a.Name, b.Name) })
	nodes := make([]id.Node, len(members))
	for i, m := range members {
		nodes[i] = m.ID
	}
	reports := s.peers.Reports(ctx, nodes)
	seen, clocks := s.machine.SinceSeen(), s.timing.Clocks(s.env.Self)
	leader, _, _ := s.view.Leader()
	count, up := 0, 0
	for i, m := range members {
		ns := NodeStatus{
			Name: m.Name, ID: m.ID, Peer: m.Peer, SSH: m.SSH, Voter: slices.Contains(voters, m.ID),
			Leaving: m.Role == member.Removed, Knows: m.Version, Ahead: clocks[m.ID],
		}
		if r := reports[i]; r != nil {
			ns.Reachable, ns.Applied, ns.Sessions = true, r.Applied, int(r.Sessions)
			ns.Admits, ns.HostKeys, ns.CA, ns.Stale = r.Admits, r.HostKeys, r.CA, r.LostConfiguration != 0
			ns.Release, ns.Knows = r.Release, min(m.Version, r.Level) // the state knows a new release only once the node has registered
		} else {
			ns.Unheard = s.unheard(m.ID, seen)
		}
		if ns.Voter {
			count++
			if ns.Reachable {
				up++
			}
		}
		if m.ID == leader && ns.Reachable {
			ns.Leader, st.Leader = true, m.Name
		}
		st.Nodes = append(st.Nodes, ns)
	}
	if cause, slow := s.slowest(); slow {
		st.Slow = &cause
	}
	st.Others, _ = s.others.Seen()
	st.Quorum = up > count/2 && st.Leader != ""
	return st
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
