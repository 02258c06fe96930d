package replica

import (
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// lastSeen records when a renewal or stream command from each node last appeared in the log. It is needed because the
// state machine forgets that time when the node's incarnation ends. After a snapshot restore, the skipped entries are
// unknown, so the times come from the snapshot. The machine's lock guards lastSeen.
type lastSeen struct {
	nodes map[id.Incarnation]id.Node // the node of each live incarnation
	at    map[id.Node]id.Time        // cluster time at which each member was last seen
}

func newLastSeen() lastSeen {
	return lastSeen{nodes: map[id.Incarnation]id.Node{}, at: map[id.Node]id.Time{}}
}

// recordEntry updates the last-seen times from an applied entry.
func (l *lastSeen) recordEntry(out fsm.Outcome, now id.Time) {
	var heard id.Incarnation // avoids repeated lookups, because an entry has many commands from few nodes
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

// restore updates the last-seen times from a restored snapshot. It keeps the times of nodes that have no incarnation
// in the snapshot.
func (l *lastSeen) restore(s *fsm.State) {
	clear(l.nodes)
	for _, i := range s.Lease().Incarnations() {
		if !i.Ended {
			l.nodes[i.ID] = i.Node
		}
		l.at[i.Node] = max(l.at[i.Node], i.Renewed)
	}
}

// TimeSinceLastSeen returns how long ago a command from each node last appeared in the log. Nodes that were never
// seen are omitted. Cluster time does not advance without a leader, so each duration also includes the local time
// elapsed since cluster time last advanced.
func (m *Machine) TimeSinceLastSeen() map[id.Node]time.Duration {
	m.mu.RLock()
	defer m.mu.RUnlock()
	sinceLastStamp := m.env.Clock.Boot() - m.lastStamp
	since := make(map[id.Node]time.Duration, len(m.lastSeen.at))
	for node, at := range m.lastSeen.at {
		since[node] = base.Duration(m.state.Time().Sub(at)) + sinceLastStamp
	}
	return since
}
