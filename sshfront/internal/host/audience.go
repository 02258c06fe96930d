package host

import (
	"slices"
	"sync"
	"sync/atomic"

	"moniker/fsm/turn"
	"moniker/sshfront/internal/scheduler"
)

// audience wakes only the sessions on the route of an event, and lets the others skip it. So a message costs as much
// as its room is large, and a login does not cost each session of the node.
//
// Its goroutine runs while it has listeners. Its methods are safe for concurrent use.
type audience struct {
	cluster   Cluster
	routes    routes
	scheduler *scheduler.Scheduler
	sorted    atomic.Uint64 // the cursor of the feed up to which listeners know of their events

	mu     sync.Mutex
	groups map[group]*members
	stop   chan struct{} // ends the goroutine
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
	wake   func()  // does not block
	groups []group // that it is in; only its session changes them

	mu     sync.Mutex
	unread span // has all events that concern the session and that it may not have read
}

func (l *listener) note(events span) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unread = l.unread.with(events)
}

// inAny reports whether the listener is in one of some groups.
func (l *listener) inAny(groups []group) bool {
	return slices.ContainsFunc(groups, func(g group) bool { return slices.Contains(l.groups, g) })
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

// reread makes a listener skip none of the present events after a cursor, and wakes it.
func (a *audience) reread(l *listener, from uint64) {
	l.note(span{from, a.cluster.Feed().Head()})
	a.scheduler.Wake(scheduler.Events, scheduler.Shared, l.wake)
}

// listen puts a listener into some groups, and into no others. An event that gives a session a new interest is on
// its old routes. So only the events from the first unread one on may have been sorted for the wrong groups.
func (a *audience) listen(l *listener, groups []group) {
	if !slices.Equal(groups, l.groups) {
		from := a.skip(l, 0)
		a.move(l, slices.Clone(groups))
		a.reread(l, from)
	}
}

// leave takes a listener out of all groups.
func (a *audience) leave(l *listener) { a.move(l, nil) }

func (a *audience) move(l *listener, to []group) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range l.groups {
		a.groups[g].remove(l)
		if len(a.groups[g].all) == 0 {
			delete(a.groups, g)
		}
	}
	l.groups = to
	for _, g := range to {
		if a.groups[g] == nil {
			a.groups[g] = &members{index: map[*listener]int{}}
		}
		a.groups[g].add(l)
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

// members has the listeners of a group. Their order is stable, so that in a busy room each waits for one pass through
// the group, and not for up to two.
type members struct {
	all    []*listener
	index  map[*listener]int // in all
	waking atomic.Bool       // the scheduler has not reached the last one yet
}

func (m *members) add(l *listener) {
	m.index[l] = len(m.all)
	m.all = append(m.all, l)
}

func (m *members) remove(l *listener) {
	i, last := m.index[l], len(m.all)-1
	m.all[i] = m.all[last]
	m.index[m.all[i]] = i
	m.all = slices.Delete(m.all, last, last+1)
	delete(m.index, l)
}

// pending has the events of each group that its listeners do not know of.
type pending map[group]span

func (p pending) add(g group, events span) { p[g] = p[g].with(events) }

// run sorts the events after a cursor, until stop is closed.
func (a *audience) run(at uint64, stop <-chan struct{}) {
	feed := a.cluster.Feed()
	more := NewSignal()
	groups := pending{}
	defer feed.Watch(more.Raise)()
	for {
		events, next, skipped := feed.Next(at, maxEvents)
		a.sort(groups, events, span{at, next}, skipped > 0)
		at = next
		if len(events) == maxEvents {
			more.Raise()
		}
		a.wake(groups, at, more, stop)
		select {
		case <-more:
		case <-stop:
			return
		}
	}
}

// sort adds events to the groups on their routes. The events are the last ones of all, and lost reports that the
// feed no longer has the others.
func (a *audience) sort(groups pending, events []turn.Event, all span, lost bool) {
	if lost {
		groups.add(group{}, all)
	}
	for i := range events {
		at := all.to - uint64(len(events)-i)
		for _, g := range a.routes.of(&events[i], at) {
			groups.add(g, span{at, at + 1})
		}
	}
}

// wake hands the groups that have events to the scheduler. A group that it is still waking keeps its events, so
// lines share a write only while the node is short of processor time. done is raised when a group has been woken.
// All events before the cursor sorted are in groups.
func (a *audience) wake(groups pending, sorted uint64, done Signal, stop <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if stop != a.stop { // the present listeners belong to a later goroutine
		return
	}
	for g, events := range groups {
		switch m := a.groups[g]; {
		case m == nil:
			delete(groups, g)
		case m.waking.Load():
			sorted = min(sorted, events.from)
		default:
			a.wakeLocked(g, events, done)
			delete(groups, g)
		}
	}
	a.sorted.Store(sorted)
}

func (a *audience) wakeLocked(g group, events span, done Signal) {
	m := a.groups[g]
	wakes := make([]func(), 0, len(m.all)+1)
	for _, l := range m.all {
		l.note(events)
		wakes = append(wakes, l.wake)
	}
	m.waking.Store(true)
	a.scheduler.Wake(scheduler.Events, g.name, append(wakes, func() {
		m.waking.Store(false)
		done.Raise()
	})...)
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
