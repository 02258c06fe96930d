package replica

import (
	"context"
	"sort"
	"sync"
	"sync/atomic"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

const (
	feedSize = 16 << 10 // number of events retained; a reader that falls further behind misses events
	pageSize = 512      // events in one page; divides feedSize
)

// Feed holds the events that this node has applied, in order, in a bounded ring buffer. Each reader has its own
// cursor. Publishing costs one non-blocking send, however many readers there are.
//
// The ring consists of pages, which are replaced rather than overwritten. Readers therefore get slices of the pages
// instead of copies, and may retain them.
type Feed struct {
	mu         sync.RWMutex
	ring       [feedSize/pageSize + 1][]turn.Event // the extra page is the one being written
	first      uint64                              // the cursor after the last restored snapshot
	head       uint64                              // number of events published so far, which is the newest cursor
	atomicHead atomic.Uint64                       // lock-free copy of the head field, because every reader checks the head for every event
	lost       atomic.Int64                        // total number of events that readers have missed

	published base.Signal
	watchMu   sync.Mutex
	watchers  map[*func()]struct{}
}

func newFeed() *Feed { return &Feed{published: base.NewSignal(), watchers: map[*func()]struct{}{}} }

// publish appends events. Only the goroutine that applies entries calls it, while holding the machine's write lock. A
// cursor read inside View is therefore consistent with the state that View shows.
func (f *Feed) publish(events []turn.Event) {
	if len(events) == 0 {
		return
	}
	f.mu.Lock()
	for len(events) > 0 {
		at := f.head % pageSize
		page := f.pageLocked(f.head)
		if at == 0 {
			*page = make([]turn.Event, 0, pageSize)
		}
		n := min(len(events), int(pageSize-at))
		*page = append(*page, events[:n]...)
		f.head += uint64(n)
		events = events[n:]
	}
	f.atomicHead.Store(f.head)
	f.mu.Unlock()
}

// pageLocked returns the page that has the event at a cursor.
func (f *Feed) pageLocked(at uint64) *[]turn.Event {
	return &f.ring[at/pageSize%uint64(len(f.ring))]
}

// oldestLocked returns the cursor just before the oldest retained event.
func (f *Feed) oldestLocked() uint64 {
	return max(f.first, f.head-min(f.head, feedSize))
}

// invalidateCursors discards all events and advances the head so that every reader is told that it missed events. It
// is called after a snapshot restore, because this node never sees the events that the snapshot covers.
func (f *Feed) invalidateCursors() {
	f.mu.Lock()
	f.head = (f.head/feedSize + 2) * feedSize
	f.first = f.head
	f.atomicHead.Store(f.head)
	clear(f.ring[:])
	f.mu.Unlock()
}

// notifyWatchers signals the run goroutine to call the watchers. It does not block.
func (f *Feed) notifyWatchers() { f.published.Notify() }

// Head returns the newest cursor. It takes no lock.
func (f *Feed) Head() uint64 { return f.atomicHead.Load() }

// Next returns up to limit events after a cursor, and the cursor after them. The caller
// must not change the events. skipped is the number of events that the reader has missed
// because the ring no longer has them.
func (f *Feed) Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if oldest := f.oldestLocked(); after < oldest {
		skipped = int(oldest - after)
		f.lost.Add(int64(skipped))
		after = oldest
	}
	n := min(f.head-min(after, f.head), uint64(max(limit, 0)))
	if n == 0 {
		return nil, after, skipped
	}
	from := after % pageSize
	if to := from + n; to <= pageSize {
		return (*f.pageLocked(after))[from:to:to], after + n, skipped
	}
	return f.copyEventsLocked(after, n), after + n, skipped
}

// copyEventsLocked copies n events that lie in more than one page.
func (f *Feed) copyEventsLocked(after, n uint64) []turn.Event {
	events := make([]turn.Event, 0, n)
	for end := after + n; after < end; {
		from := after % pageSize
		to := min(pageSize, from+end-after)
		events = append(events, (*f.pageLocked(after))[from:to]...)
		after += to - from
	}
	return events
}

// Since returns the cursor just after the event e. complete is false if the feed may have dropped events that
// followed e.
func (f *Feed) Since(e id.Event) (cursor uint64, complete bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	oldest := f.oldestLocked()
	before := sort.Search(int(f.head-oldest), func(i int) bool {
		at := oldest + uint64(i)
		return (*f.pageLocked(at))[at%pageSize].ID.After(e)
	})
	return oldest + uint64(before), before > 0
}

// Watch registers wake to be called from a goroutine of the node after events are published. Several events may be
// coalesced into one call. wake must not block. A call that is in flight when stop returns may still finish.
func (f *Feed) Watch(wake func()) (stop func()) {
	f.watchMu.Lock()
	defer f.watchMu.Unlock()
	f.watchers[&wake] = struct{}{}
	return func() {
		f.watchMu.Lock()
		defer f.watchMu.Unlock()
		delete(f.watchers, &wake)
	}
}

// run wakes readers until ctx ends.
func (f *Feed) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.published:
		}
		f.watchMu.Lock()
		for wake := range f.watchers {
			(*wake)() // does not block, see Watch
		}
		f.watchMu.Unlock()
	}
}
