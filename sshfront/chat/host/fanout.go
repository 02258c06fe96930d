package host

import (
	"slices"
	"sync"
	"sync/atomic"

	"moniker/fsm/turn"
	"moniker/sshfront/limit/scheduler"
)

// fanout wakes only the sessions that an event is routed to, and lets the other sessions skip the event. The cost of
// a message is therefore proportional to the size of its room, and a login does not wake every session on the node.
//
// The fanout runs a goroutine while it has subscribers. Its methods are safe for concurrent use.
type fanout struct {
	cluster    Cluster
	routes     routeCache
	scheduler  *scheduler.Scheduler
	dispatched atomic.Uint64 // feed cursor up to which subscribers have been notified

	mu     sync.Mutex
	groups map[subscriberGroup]*subscriberSet
	stop   chan struct{} // closed to stop the goroutine
}

// cursorRange is the range of events between two feed cursors. The zero value is empty.
type cursorRange struct{ from, to uint64 }

// union returns the smallest range that contains both ranges.
func (r cursorRange) union(more cursorRange) cursorRange {
	if r == (cursorRange{}) {
		return more
	}
	return cursorRange{min(r.from, more.from), max(r.to, more.to)}
}

// subscriber is a session that is registered with the fanout.
type subscriber struct {
	wake   func()            // must not block
	groups []subscriberGroup // subscribed groups; changed only by the session itself

	mu     sync.Mutex
	unread cursorRange // covers all events for this session that it may not have read yet
}

func (sub *subscriber) markUnread(events cursorRange) {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	sub.unread = sub.unread.union(events)
}

// isInAnyGroup reports whether the subscriber belongs to at least one of the groups.
func (sub *subscriber) isInAnyGroup(groups []subscriberGroup) bool {
	return slices.ContainsFunc(groups, func(g subscriberGroup) bool { return slices.Contains(sub.groups, g) })
}

// nextRelevantCursor takes a subscriber's current cursor and returns the cursor at which it should continue, skipping
// events that were not routed to it.
func (f *fanout) nextRelevantCursor(sub *subscriber, at uint64) uint64 {
	dispatched := f.dispatched.Load() // load this first, so that sub.unread is complete up to this cursor
	sub.mu.Lock()
	defer sub.mu.Unlock()
	if at < sub.unread.to {
		return max(at, min(sub.unread.from, dispatched))
	}
	sub.unread = cursorRange{}
	return max(at, dispatched)
}

// redeliverFrom marks all events after a cursor as unread for the subscriber, and wakes it.
func (f *fanout) redeliverFrom(sub *subscriber, from uint64) {
	sub.markUnread(cursorRange{from, f.cluster.Feed().Head()})
	f.scheduler.Wake(scheduler.Events, scheduler.SharedQueue, sub.wake)
}

// subscribe replaces the groups of a subscriber, and redelivers all events from its first unread event onward. Those
// events may have been routed according to the old groups. Earlier events need no redelivery, because the event that
// changes a session's groups is always routed to one of its old groups.
func (f *fanout) subscribe(sub *subscriber, groups []subscriberGroup) {
	if !slices.Equal(groups, sub.groups) {
		from := f.nextRelevantCursor(sub, 0)
		f.setGroups(sub, slices.Clone(groups))
		f.redeliverFrom(sub, from)
	}
}

// unsubscribe removes a subscriber from all groups.
func (f *fanout) unsubscribe(sub *subscriber) { f.setGroups(sub, nil) }

func (f *fanout) setGroups(sub *subscriber, to []subscriberGroup) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, g := range sub.groups {
		f.groups[g].remove(sub)
		if len(f.groups[g].all) == 0 {
			delete(f.groups, g)
		}
	}
	sub.groups = to
	for _, g := range to {
		if f.groups[g] == nil {
			f.groups[g] = &subscriberSet{index: map[*subscriber]int{}}
		}
		f.groups[g].add(sub)
	}
	switch empty := len(f.groups) == 0; {
	case !empty && f.stop == nil:
		f.stop = make(chan struct{})
		go f.run(f.cluster.Feed().Head(), f.stop)
	case empty && f.stop != nil:
		close(f.stop)
		f.stop = nil
	}
}

// subscriberSet holds the subscribers of one group, which are woken in a stable order. If the order varied, a
// subscriber in a busy room could be first in one pass and last in the next, and so wait twice as long.
type subscriberSet struct {
	all    []*subscriber
	index  map[*subscriber]int // position of each subscriber in the slice
	waking atomic.Bool         // the scheduler is still waking these subscribers
}

func (s *subscriberSet) add(sub *subscriber) {
	s.index[sub] = len(s.all)
	s.all = append(s.all, sub)
}

func (s *subscriberSet) remove(sub *subscriber) {
	i, last := s.index[sub], len(s.all)-1
	s.all[i] = s.all[last]
	s.index[s.all[i]] = i
	s.all = slices.Delete(s.all, last, last+1)
	delete(s.index, sub)
}

// pendingEvents maps each group to the events that its subscribers have not been notified of yet.
type pendingEvents map[subscriberGroup]cursorRange

func (p pendingEvents) add(g subscriberGroup, events cursorRange) { p[g] = p[g].union(events) }

// run dispatches the events after the given cursor to subscribers until stop is closed.
func (f *fanout) run(at uint64, stop <-chan struct{}) {
	feed := f.cluster.Feed()
	more := NewSignal()
	groups := pendingEvents{}
	defer feed.Watch(more.Raise)()
	for {
		events, next, skipped := feed.Next(at, maxEvents)
		f.routeEvents(groups, events, cursorRange{at, next}, skipped > 0)
		at = next
		if len(events) == maxEvents {
			more.Raise()
		}
		f.wakeGroups(groups, at, more, stop)
		select {
		case <-more:
		case <-stop:
			return
		}
	}
}

// routeEvents adds each event to the pending events of the groups on its route. The events are the last ones in the
// cursor range given by batch. If lost is set, the feed has dropped the earlier events of that range, and all
// sessions are notified.
func (f *fanout) routeEvents(groups pendingEvents, events []turn.Event, batch cursorRange, lost bool) {
	if lost {
		groups.add(subscriberGroup{}, batch)
	}
	for i := range events {
		at := batch.to - uint64(len(events)-i)
		for _, g := range f.routes.lookup(&events[i], at) {
			groups.add(g, cursorRange{at, at + 1})
		}
	}
}

// wakeGroups asks the scheduler to wake each group that has pending events. If the previous wake-up of a group has
// not finished, the group's events stay pending. Messages are therefore coalesced only while the node is short of CPU
// time. The done signal is raised whenever a group has been woken. The caller must have routed all events before the
// dispatched cursor.
func (f *fanout) wakeGroups(groups pendingEvents, dispatched uint64, done Signal, stop <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if stop != f.stop { // a newer goroutine serves the current subscribers
		return
	}
	for g, events := range groups {
		switch m := f.groups[g]; {
		case m == nil:
			delete(groups, g)
		case m.waking.Load():
			dispatched = min(dispatched, events.from)
		default:
			f.wakeGroupLocked(g, events, done)
			delete(groups, g)
		}
	}
	f.dispatched.Store(dispatched)
}

func (f *fanout) wakeGroupLocked(g subscriberGroup, events cursorRange, done Signal) {
	m := f.groups[g]
	wakes := make([]func(), 0, len(m.all)+1)
	for _, sub := range m.all {
		sub.markUnread(events)
		wakes = append(wakes, sub.wake)
	}
	m.waking.Store(true)
	f.scheduler.Wake(scheduler.Events, g.name, append(wakes, func() {
		m.waking.Store(false)
		done.Raise()
	})...)
}

// Signal wakes one goroutine. Multiple calls of Raise are coalesced into one wake-up.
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
