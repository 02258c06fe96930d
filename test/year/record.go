package year

import (
	"fmt"
	"slices"

	"moniker/cluster"
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// record has every event that a node has applied. Nodes that were behind restore snapshots
// and miss events, which others have.
type record struct {
	events  map[id.Event]turn.Event
	lost    map[id.Event]bool        // events of lost clusters, of which no later one knows
	cursors map[*cluster.Node]uint64 // how far each process was read
	broken  []string                 // ids that mean two events
}

func newRecord() *record {
	return &record{events: map[id.Event]turn.Event{}, lost: map[id.Event]bool{}, cursors: map[*cluster.Node]uint64{}}
}

// read adds what a process has applied since the last call.
func (r *record) read(n *cluster.Node) {
	events, next, _ := n.Feed().Next(r.cursors[n], 1<<20)
	r.cursors[n] = next
	for _, e := range events {
		if !ofWriter(e) {
			r.add(n.Name(), e)
		}
	}
}

func (r *record) add(node string, e turn.Event) {
	if r.lost[e.ID] {
		r.broken = append(r.broken, fmt.Sprintf("event %v was given out by a lost cluster, and on %s it is %+v", e.ID, node, e))
	}
	if was, known := r.events[e.ID]; known && was != e {
		r.broken = append(r.broken, fmt.Sprintf("event %v is %+v, and on %s it is %+v", e.ID, was, node, e))
		return
	}
	r.events[e.ID] = e
}

// lose forgets the events after an entry.
func (r *record) lose(last id.Index) {
	for at := range r.events {
		if at.Index > last {
			r.lost[at] = true
			delete(r.events, at)
		}
	}
}

// close adds what a process has applied last. The process has ended.
func (r *record) close(n *cluster.Node) {
	r.read(n)
	delete(r.cursors, n)
}

// sorted returns all events in the order of the log.
func (r *record) sorted() []turn.Event {
	all := make([]turn.Event, 0, len(r.events))
	for _, e := range r.events {
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b turn.Event) int { return a.ID.Compare(b.ID) })
	return all
}
