package fanout

import (
	"slices"
	"sync"
	"sync/atomic"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/limit/scheduler"
	"moniker/sshfront/wakeup"
)

// BatchSize is how many events are read from the feed at a time. The feed's page size is a multiple of it.
const BatchSize = 256

// Feed provides the applied events in order, from a bounded ring buffer.
type Feed interface {
	// Head returns the cursor after the newest event. When called inside View, the cursor is consistent with the
	// viewed state.
	Head() uint64
	// Next returns up to limit events after a cursor, and the cursor that follows them. The caller must not modify
	// the events. skipped is the number of preceding events that the ring has already dropped.
	Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int)
	// Since returns the cursor that follows event e. It reports false if the ring buffer may have dropped events that
	// came after e.
	Since(e id.Event) (cursor uint64, complete bool)
	// Watch calls wake when new events are available. One call may cover several events. wake must not block.
	Watch(wake func()) (stop func())
}

// Fanout wakes the subscribers of a node. It runs a goroutine while it has any. Its methods are safe for concurrent use,
// but only one goroutine at a time may pass them a given Subscriber.
type Fanout struct {
	feed       Feed
	routes     routeCache
	scheduler  *scheduler.Scheduler
	dispatched atomic.Uint64 // feed cursor up to which subscribers have been notified

	mu     sync.Mutex
	groups map[subscriberGroup]*subscriberSet
	stop   chan struct{} // closed to stop the goroutine
}

// New returns a Fanout without subscribers.
func New(view func(func(*fsm.State)), feed Feed, s *scheduler.Scheduler) *Fanout {
	return &Fanout{feed: feed, routes: routeCache{view: view}, scheduler: s, groups: map[subscriberGroup]*subscriberSet{}}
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

// Subscriber is a session that is registered with the fanout.
type Subscriber struct {
	wake   func()            // must not block
	groups []subscriberGroup // subscribed groups; changed only by the session itself

	mu     sync.Mutex
	unread cursorRange // covers all events for this session that it may not have read yet
}

// NewSubscriber returns a subscriber without an interest. wake must not block.
func NewSubscriber(wake func()) *Subscriber { return &Subscriber{wake: wake} }

func (sub *Subscriber) markUnread(events cursorRange) {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	sub.unread = sub.unread.union(events)
}

// isInAnyGroup reports whether the subscriber belongs to at least one of the groups.
func (sub *Subscriber) isInAnyGroup(groups []subscriberGroup) bool {
	return slices.ContainsFunc(groups, func(g subscriberGroup) bool { return slices.Contains(sub.groups, g) })
}

// IsRoutedTo reports whether e, which is the event after the given cursor, is routed to a subscriber.
func (f *Fanout) IsRoutedTo(sub *Subscriber, e *turn.Event, cursor uint64) bool {
	return sub.isInAnyGroup(f.routes.lookup(e, cursor))
}

// NextRelevantCursor takes a subscriber's current cursor and returns the cursor at which it should continue, skipping
// events that were not routed to it.
func (f *Fanout) NextRelevantCursor(sub *Subscriber, at uint64) uint64 {
	dispatched := f.dispatched.Load() // load this first, so that sub.unread is complete up to this cursor
	sub.mu.Lock()
	defer sub.mu.Unlock()
	if at < sub.unread.to {
		return max(at, min(sub.unread.from, dispatched))
	}
	sub.unread = cursorRange{}
	return max(at, dispatched)
}

// RedeliverFrom marks all events after a cursor as unread for the subscriber, and wakes it.
func (f *Fanout) RedeliverFrom(sub *Subscriber, from uint64) {
	sub.markUnread(cursorRange{from, f.feed.Head()})
	f.Wake(sub)
}

// Wake schedules a call of a subscriber's callback.
func (f *Fanout) Wake(sub *Subscriber) {
	f.scheduler.Wake(scheduler.Events, scheduler.SharedQueue, sub.wake)
}

// Subscribe replaces the interest of a subscriber. The subscriber misses no event of the old or the new interest.
func (f *Fanout) Subscribe(sub *Subscriber, to Interest) { f.subscribe(sub, to.groups()) }

// subscribe replaces the groups of a subscriber, and redelivers all events from its first unread event onward. Those
// events may have been routed according to the old groups. Earlier events need no redelivery, because the event that
// changes a session's groups is always routed to one of its old groups.
func (f *Fanout) subscribe(sub *Subscriber, groups []subscriberGroup) {
	if !slices.Equal(groups, sub.groups) {
		from := f.NextRelevantCursor(sub, 0)
		f.setGroups(sub, slices.Clone(groups))
		f.RedeliverFrom(sub, from)
	}
}

// Unsubscribe stops calls of a subscriber's callback until the next Subscribe.
func (f *Fanout) Unsubscribe(sub *Subscriber) { f.setGroups(sub, nil) }

func (f *Fanout) setGroups(sub *Subscriber, to []subscriberGroup) {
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
			f.groups[g] = &subscriberSet{index: map[*Subscriber]int{}}
		}
		f.groups[g].add(sub)
	}
	switch empty := len(f.groups) == 0; {
	case !empty && f.stop == nil:
		f.stop = make(chan struct{})
		go f.run(f.feed.Head(), f.stop)
	case empty && f.stop != nil:
		close(f.stop)
		f.stop = nil
	}
}

// subscriberSet holds the subscribers of one group, which are woken in a stable order. If the order varied, a
// subscriber in a busy room could be first in one pass and last in the next, and so wait twice as long.
type subscriberSet struct {
	all    []*Subscriber
	index  map[*Subscriber]int // position of each subscriber in the slice
	wakes  []func()            // what the scheduler calls to wake the group; nil after the subscribers have changed
	waking atomic.Bool         // the scheduler is still waking these subscribers
}

func (s *subscriberSet) add(sub *Subscriber) {
	s.index[sub] = len(s.all)
	s.all = append(s.all, sub)
	s.wakes = nil
}

func (s *subscriberSet) remove(sub *Subscriber) {
	i, last := s.index[sub], len(s.all)-1
	s.all[i] = s.all[last]
	s.index[s.all[i]] = i
	s.all = slices.Delete(s.all, last, last+1)
	delete(s.index, sub)
	s.wakes = nil
}

// wakeFuncs returns the subscribers' wake functions, followed by one that ends the wake-up and raises done. The list
// is kept for the next message, so the caller must not modify it.
func (s *subscriberSet) wakeFuncs(done wakeup.Signal) []func() {
	if s.wakes == nil {
		s.wakes = make([]func(), 0, len(s.all)+1)
		for _, sub := range s.all {
			s.wakes = append(s.wakes, sub.wake)
		}
		s.wakes = append(s.wakes, func() {
			s.waking.Store(false)
			done.Raise()
		})
	}
	return s.wakes
}

// pendingEvents maps each group to the events that its subscribers have not been notified of yet.
type pendingEvents map[subscriberGroup]cursorRange

func (p pendingEvents) add(g subscriberGroup, events cursorRange) { p[g] = p[g].union(events) }

// run dispatches the events after the given cursor to subscribers until stop is closed.
func (f *Fanout) run(at uint64, stop <-chan struct{}) {
	more := wakeup.NewSignal()
	groups := pendingEvents{}
	defer f.feed.Watch(more.Raise)()
	for {
		events, next, skipped := f.feed.Next(at, BatchSize)
		f.routeEvents(groups, events, cursorRange{at, next}, skipped > 0)
		at = next
		if len(events) == BatchSize {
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
func (f *Fanout) routeEvents(groups pendingEvents, events []turn.Event, batch cursorRange, lost bool) {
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
func (f *Fanout) wakeGroups(groups pendingEvents, dispatched uint64, done wakeup.Signal, stop <-chan struct{}) {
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

func (f *Fanout) wakeGroupLocked(g subscriberGroup, events cursorRange, done wakeup.Signal) {
	m := f.groups[g]
	for _, sub := range m.all {
		sub.markUnread(events)
	}
	m.waking.Store(true)
	f.scheduler.Wake(scheduler.Events, g.name, m.wakeFuncs(done)...)
}
