package replica

import (
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// lastSeen is when each node last gave a sign of life in the log, which is a renewal or a
// command of its stream. The state does not keep that after an incarnation has ended. Of
// the time before the last restored snapshot, only what the snapshot has is known. The
// machine's lock guards lastSeen.
type lastSeen struct {
	nodes map[id.Incarnation]id.Node // of live incarnations
	at    map[id.Node]id.Time        // of members
}

func newLastSeen() lastSeen {
	return lastSeen{nodes: map[id.Incarnation]id.Node{}, at: map[id.Node]id.Time{}}
}

// recordEntry records the signs of life in an applied entry.
func (l *lastSeen) recordEntry(out fsm.Outcome, now id.Time) {
	var heard id.Incarnation // an entry has many commands, but of few nodes
	for _, r := range out.Answers {
		if r.From == heard || r.Verdict != stream.Next || r.Code == fsm.Stale {
			continue
		}
		if node, ok := l.nodes[r.From]; ok {
			heard, l.at[node] = r.From, now
		}
	}
	for _, e := range out.Events {
		switch e.Kind {
		case turn.NodeUp:
			l.nodes[e.Session.Incarnation], l.at[e.Node] = e.Node, now
		case turn.NodeDown:
			delete(l.nodes, e.Session.Incarnation)
		case turn.MemberRemoved:
			delete(l.at, e.Node)
		}
	}
}

// restore records what a snapshot has. It keeps what is known of nodes that the snapshot
// does not have.
func (l *lastSeen) restore(s *fsm.State) {
	clear(l.nodes)
	for _, i := range s.Lease().Incarnations() {
		if !i.Ended {
			l.nodes[i.ID] = i.Node
		}
		l.at[i.Node] = max(l.at[i.Node], i.Renewed)
	}
}

// SinceSeen returns how long ago each node last gave a sign of life in the log. Nodes of which
// nothing is known are missing. Cluster time stands still without a leader, so the time since the
// last stamp is added.
func (m *Machine) SinceSeen() map[id.Node]time.Duration {
	m.mu.RLock()
	defer m.mu.RUnlock()
	still := m.env.Clock.Boot() - m.lastStamp
	since := make(map[id.Node]time.Duration, len(m.lastSeen.at))
	for node, at := range m.lastSeen.at {
		since[node] = base.Duration(m.state.Time().Sub(at)) + still
	}
	return since
}
