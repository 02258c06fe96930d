package replica

import (
	"context"
	"testing"
	"testing/synctest"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

func makeEvents(from, n int) []turn.Event {
	es := make([]turn.Event, n)
	for i := range es {
		es[i].ID = id.Event{Index: id.Index(from + i)}
	}
	return es
}

func TestCursorSeesEveryEventOnce(t *testing.T) {
	f := newFeed()
	at, want := f.Head(), 1
	for i := 1; i < 3*feedSize; {
		n := min(1+i%700, 3*feedSize-i)
		f.publish(makeEvents(i, n))
		i += n
		for {
			es, next, skipped := f.Next(at, 100)
			if skipped != 0 {
				t.Fatalf("%d skipped", skipped)
			}
			for _, e := range es {
				if int(e.ID.Index) != want {
					t.Fatalf("event %d, want %d", e.ID.Index, want)
				}
				want++
			}
			at = next
			if len(es) == 0 {
				break
			}
		}
	}
	if want != 3*feedSize {
		t.Errorf("saw up to %d", want-1)
	}
}

func TestSlowReaderLearnsHowManyEventsItMissed(t *testing.T) {
	f := newFeed()
	at := f.Head()
	f.publish(makeEvents(1, feedSize+312))
	es, next, skipped := f.Next(at, 1)
	if skipped != 312 || len(es) != 1 || es[0].ID.Index != 313 || next != 313 {
		t.Errorf("skipped %d, got %v, next %d", skipped, es, next)
	}
	if es, _, _ := f.Next(f.Head(), 10); len(es) != 0 {
		t.Errorf("at the head there is %v", es)
	}
	if es, next, skipped := f.Next(f.Head()+5, 10); len(es) != 0 || skipped != 0 || next != f.Head()+5 {
		t.Errorf("beyond the head: %v, %d, %d", es, next, skipped)
	}
}

func TestFeedCanResumeAfterGivenEvent(t *testing.T) {
	f := newFeed()
	if at, whole := f.Since(id.Event{Index: 9}); at != 0 || whole {
		t.Errorf("an empty feed: %d, %v", at, whole)
	}
	f.publish(makeEvents(1, 100))
	f.publish(makeEvents(201, feedSize))
	for _, want := range []struct {
		after, next int
		whole       bool
	}{{feedSize + 200, 0, true}, {feedSize + 999, 0, true}, {300, 301, true}, {201, 202, true}, {200, 201, false}, {7, 201, false}} {
		at, whole := f.Since(id.Event{Index: id.Index(want.after)})
		es, _, skipped := f.Next(at, 1)
		next := 0
		if len(es) > 0 {
			next = int(es[0].ID.Index)
		}
		if next != want.next || whole != want.whole || skipped != 0 {
			t.Errorf("after %d comes %d, %v, skipping %d", want.after, next, whole, skipped)
		}
	}
	f.invalidateCursors()
	f.publish(makeEvents(3*feedSize, 10))
	if at, whole := f.Since(id.Event{Index: 300}); at != f.Head()-10 || whole {
		t.Errorf("behind a snapshot: %d of %d, %v", at, f.Head(), whole)
	}
}

// Next returns slices of the ring's own memory, so later publishing must not change their contents.
func TestEventsReturnedToReaderAreNeverOverwritten(t *testing.T) {
	f := newFeed()
	f.publish(makeEvents(1, pageSize-3))
	near, _, _ := f.Next(uint64(pageSize-10), 100)         // ends in a partially filled page
	f.publish(makeEvents(pageSize-2, 2*pageSize))          // fills the page
	whole, _, _ := f.Next(0, pageSize)                     // one page
	over, _, _ := f.Next(uint64(pageSize-5), 10)           // parts of two pages
	all, _, _ := f.Next(0, feedSize)                       // all pages
	f.publish(makeEvents(3*pageSize-2, feedSize+pageSize)) // replaces every event in the ring
	for what, got := range map[string][]turn.Event{"a part": near, "a page": whole, "two pages": over, "all": all} {
		for i, e := range got {
			if e.ID.Index != got[0].ID.Index+id.Index(i) {
				t.Fatalf("%s: event %d behind %d", what, e.ID.Index, got[0].ID.Index)
			}
		}
		if cap(got) > len(got) {
			t.Errorf("%s: whoever appends to it writes into the ring", what)
		}
	}
	if len(near) != 7 || len(whole) != pageSize || len(over) != 10 || len(all) != 3*pageSize-3 {
		t.Errorf("the reads have %d, %d, %d and %d events, want 7, %d, 10 and %d", len(near), len(whole), len(over), len(all), pageSize, 3*pageSize-3)
	}
}

// Reading from the feed must not allocate, because a thousand sessions may read each event.
func TestReadingFromFeedDoesNotAllocate(t *testing.T) {
	f := newFeed()
	f.publish(makeEvents(1, pageSize))
	if n := testing.AllocsPerRun(100, func() { f.Next(pageSize-10, 256) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestSnapshotRestoreReportsMissedEventsToAllReaders(t *testing.T) {
	for _, before := range []int{0, 1, 100, feedSize, feedSize + 1} {
		f := newFeed()
		old := f.Head()
		f.publish(makeEvents(1, before))
		read := f.Head()
		f.invalidateCursors()
		for _, at := range []uint64{old, read} {
			es, next, skipped := f.Next(at, 10)
			if skipped == 0 || len(es) != 0 || next != f.Head() {
				t.Errorf("after %d events a reader at %d skips %d and gets %v", before, at, skipped, es)
			}
		}
		at := f.Head()
		f.publish(makeEvents(1000, 3))
		if es, _, skipped := f.Next(at, 10); skipped != 0 || len(es) != 3 || es[0].ID.Index != 1000 {
			t.Errorf("after the snapshot: %v, %d skipped", es, skipped)
		}
	}
}

func TestFeedWakesWatchersUntilTheyUnsubscribe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		f := newFeed()
		go f.run(ctx)
		woken := make([]base.Signal, 9)
		var stops []func()
		for i := range woken {
			woken[i] = base.NewSignal()
			stops = append(stops, f.Watch(func() { woken[i].Notify() }))
		}
		f.publish(makeEvents(1, 1))
		f.notifyWatchers()
		synctest.Wait()
		for i, w := range woken {
			if len(w) != 1 {
				t.Errorf("watcher %d was not woken", i)
			}
		}
		stops[0]()
		<-woken[0]
		f.notifyWatchers()
		synctest.Wait()
		if len(woken[0]) != 0 {
			t.Error("woken after it had stopped")
		}
	})
}

// Publishing must not block, even though no goroutine is running the feed and the watcher would hang.
func TestPublishingDoesNotBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed()
		f.Watch(func() { select {} })
		for i := range 1000 {
			f.publish(makeEvents(i, 100))
			f.notifyWatchers()
		}
	})
}
