package host

import (
	"slices"
	"sync"
	"sync/atomic"

	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// audience wakes only the sessions that an event may concern, and lets the others skip it. So a
// message costs as much as its room is large, and a login does not cost each session of the node.
// The audience only saves work. What a user may see is decided by Access.
//
// Its goroutine runs while it has listeners. Its methods are safe for concurrent use.
type audience struct {
	cluster Cluster
	sorted  atomic.Uint64 // the cursor of the feed up to which listeners know of their events

	mu     sync.Mutex
	groups map[group]map[*listener]struct{}
	stop   chan struct{} // ends the goroutine
}

// group is the sessions of the members of a room, or those of one user, or the bots. The zero group
// has all sessions.
type group struct {
	room string
	user id.Identity
	bots bool // they get every login and logout
}

// concerned calls add with each group that an event may concern. That is all sessions, unless the event is
// frequent, and neither shown to the others nor changes their access.
func (a *audience) concerned(e *turn.Event, add func(group)) {
	forOthers := true
	switch e.Kind {
	case turn.Said, turn.Amended, turn.Reacted, turn.Unreacted:
		if one, other, private := room.Partners(e.Place); private {
			add(group{user: one})
			add(group{user: other})
		} else {
			add(group{room: e.Place})
		}
		return
	case turn.Detached, turn.PresenceChanged:
		forOthers = false
	case turn.Attached:
		forOthers = BeginsPresence(a.cluster.View, e)
	case turn.Graced:
		forOthers = EndsPresence(e)
	}
	if forOthers {
		add(group{})
	} else {
		add(group{user: e.Identity})
		add(group{bots: true})
	}
}

// span is the events between two cursors of the feed. The zero span has none.
type span struct{ from, to uint64 }

// with returns the shortest span that has the events of both.
func (s span) with(more span) span {
	if s == (span{}) {
		return more
	}
	return span{min(s.from, more.from), max(s.to, more.to)}
}

// listener is a session in the audience.
type listener struct {
	wake   func()
	groups []group // that it is in; only its session changes them

	mu     sync.Mutex
	unread span // has all events that concern the session and that it may not have read
}

func (l *listener) note(events span) {
	l.mu.Lock()
	l.unread = l.unread.with(events)
	l.mu.Unlock()
	l.wake()
}

// skip returns the cursor at which a listener continues that has read up to at.
func (a *audience) skip(l *listener, at uint64) uint64 {
	sorted := a.sorted.Load() // first, because unread is then complete up to it
	l.mu.Lock()
	defer l.mu.Unlock()
	if at < l.unread.to {
		return max(at, min(l.unread.from, sorted))
	}
	l.unread = span{}
	return max(at, sorted)
}

// listen puts a listener into the groups of a user and of their rooms, and into no others.
func (a *audience) listen(l *listener, who id.Identity, rooms []string, bot bool) {
	groups := append(make([]group, 0, 8), group{}, group{user: who})
	if bot {
		groups = append(groups, group{bots: true})
	}
	for _, name := range rooms {
		groups = append(groups, group{room: name})
	}
	if !slices.Equal(groups, l.groups) {
		a.move(l, slices.Clone(groups))
		l.note(span{0, a.cluster.Feed().Head()}) // these were sorted for its old groups
	}
}

// leave takes a listener out of all groups.
func (a *audience) leave(l *listener) { a.move(l, nil) }

func (a *audience) move(l *listener, to []group) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range l.groups {
		if delete(a.groups[g], l); len(a.groups[g]) == 0 {
			delete(a.groups, g)
		}
	}
	l.groups = to
	for _, g := range to {
		if a.groups[g] == nil {
			a.groups[g] = map[*listener]struct{}{}
		}
		a.groups[g][l] = struct{}{}
	}
	switch empty := len(a.groups) == 0; {
	case !empty && a.stop == nil:
		a.stop = make(chan struct{})
		go a.run(a.cluster.Feed().Head(), a.stop)
	case empty && a.stop != nil:
		close(a.stop)
		a.stop = nil
	}
}

// run sorts the events after a cursor, until stop is closed.
func (a *audience) run(at uint64, stop <-chan struct{}) {
	feed, more := a.cluster.Feed(), NewSignal()
	defer feed.Watch(more.Raise)()
	for {
		if events, next, skipped := feed.Next(at, maxEvents); next > at {
			a.sort(events, span{at, next}, skipped > 0)
			at = next
			more.Raise()
		}
		select {
		case <-more:
		case <-stop:
			return
		}
	}
}

// sort wakes the listeners that events concern. The events are the last ones of all, and lost
// reports that the feed no longer has the others.
func (a *audience) sort(events []turn.Event, all span, lost bool) {
	spans := map[group]span{}
	if lost {
		spans[group{}] = all
	}
	for i := range events {
		at := all.to - uint64(len(events)-i)
		a.concerned(&events[i], func(g group) { spans[g] = spans[g].with(span{at, at + 1}) })
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for g, theirs := range spans {
		for l := range a.groups[g] {
			l.note(theirs)
		}
	}
	a.sorted.Store(all.to)
}

// Signal wakes one goroutine, once for any number of calls of Raise.
type Signal chan struct{}

// NewSignal returns a signal that is not raised.
func NewSignal() Signal { return make(Signal, 1) }

// Raise makes the next receive succeed. It does not block.
func (s Signal) Raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}
