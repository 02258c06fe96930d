package year

import (
	"fmt"
	"slices"

	"moniker/cluster"
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// eventLog collects the events that any node has applied. It merges all nodes' feeds, because a lagging node that
// restores a snapshot skips events.
type eventLog struct {
	events     map[id.Event]turn.Event
	lost       map[id.Event]bool        // ids of events that were lost with a cluster and must not be reused
	cursors    map[*cluster.Node]uint64 // the feed position of each process
	violations []string                 // reports of ids used for two different events
}

func newEventLog() *eventLog {
	return &eventLog{events: map[id.Event]turn.Event{}, lost: map[id.Event]bool{}, cursors: map[*cluster.Node]uint64{}}
}

// readFeed adds the events that n has applied since the last call.
func (l *eventLog) readFeed(n *cluster.Node) {
	events, next, _ := n.Feed().Next(l.cursors[n], 1<<20)
	l.cursors[n] = next
	for _, e := range events {
		if !isArchiveWorkloadEvent(e) {
			l.add(n.Name(), e)
		}
	}
}

func (l *eventLog) add(node string, e turn.Event) {
	if l.lost[e.ID] {
		l.violations = append(l.violations, fmt.Sprintf("event %v was given out by a lost cluster, and on %s it is %+v", e.ID, node, e))
	}
	if was, known := l.events[e.ID]; known && was != e {
		l.violations = append(l.violations, fmt.Sprintf("event %v is %+v, and on %s it is %+v", e.ID, was, node, e))
		return
	}
	l.events[e.ID] = e
}

// markLostAfter removes the events after the given index, and remembers their ids as lost.
func (l *eventLog) markLostAfter(last id.Index) {
	for at := range l.events {
		if at.Index > last {
			l.lost[at] = true
			delete(l.events, at)
		}
	}
}

// drainFeed adds the final events of a stopped process and drops its cursor.
func (l *eventLog) drainFeed(n *cluster.Node) {
	l.readFeed(n)
	delete(l.cursors, n)
}

// sorted returns all events in the order of the log.
func (l *eventLog) sorted() []turn.Event {
	all := make([]turn.Event, 0, len(l.events))
	for _, e := range l.events {
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b turn.Event) int { return a.ID.Compare(b.ID) })
	return all
}
