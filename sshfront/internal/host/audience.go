package host

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// A group rests after it was woken, so that its sessions show the events of that time in one write.
const (
	minResting     = 100 // sessions; a smaller group does not rest
	restPerSession = 250 * time.Microsecond
	maxRest        = 100 * time.Millisecond
)

// audience wakes only the sessions on the route of an event, and lets the others skip it. So a message costs as much
// as its room is large, and a login does not cost each session of the node.
//
// Its goroutine runs while it has listeners. Its methods are safe for concurrent use.
type audience struct {
	cluster Cluster
	routes  routes
	waker   waker
	sorted  atomic.Uint64 // the cursor of the feed up to which listeners know of their events

	mu     sync.Mutex
	groups map[group]map[*listener]struct{}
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
	sleeper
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
	a.waker.call([]*sleeper{&l.sleeper})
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
func (a *audience) leave(l *listener) {
	a.waker.release(&l.sleeper, false)
	a.listen(l, nil)
}

// yield takes the slots from the sessions of a user.
func (a *audience) yield(who id.Identity) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for l := range a.groups[userGroup(who)] {
		a.waker.takeBack(&l.sleeper)
	}
}

func (a *audience) move(l *listener, to []group) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range l.groups {
		delete(a.groups[g], l)
		if len(a.groups[g]) == 0 {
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

// pending has the groups that rest, or that have events of which their listeners do not know.
type pending map[group]struct {
	events span
	rests  time.Time // until then
}

func (p pending) add(g group, events span) {
	of := p[g]
	of.events = of.events.with(events)
	p[g] = of
}

// run sorts the events after a cursor, until stop is closed.
func (a *audience) run(at uint64, stop <-chan struct{}) {
	feed := a.cluster.Feed()
	more := NewSignal()
	groups := pending{}
	defer feed.Watch(more.Raise)()
	rested := time.AfterFunc(maxRest, more.Raise)
	defer rested.Stop()
	for {
		events, next, skipped := feed.Next(at, maxEvents)
		a.sort(groups, events, span{at, next}, skipped > 0)
		at = next
		if len(events) == maxEvents {
			more.Raise()
		}
		if rest := a.wake(groups, at, time.Now()); rest > 0 {
			rested.Reset(rest)
		}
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

// wake wakes the groups that have events and do not rest. All events before the cursor sorted are in groups. It returns
// after what time it must be called again, or zero.
func (a *audience) wake(groups pending, sorted uint64, now time.Time) (again time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for g, p := range groups {
		rest := p.rests.Sub(now)
		switch n := len(a.groups[g]); {
		case p.events == span{} && rest > 0:
		case p.events == span{} || n == 0:
			delete(groups, g)
		case rest > 0:
			sorted = min(sorted, p.events.from)
			if again == 0 || rest < again {
				again = rest
			}
		default:
			all := make([]*sleeper, 0, n)
			for l := range a.groups[g] {
				l.note(p.events)
				all = append(all, &l.sleeper)
			}
			a.waker.call(all)
			p.events = span{}
			if n >= minResting {
				p.rests = now.Add(min(time.Duration(n)*restPerSession, maxRest))
			}
			groups[g] = p
		}
	}
	a.sorted.Store(sorted)
	return again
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
