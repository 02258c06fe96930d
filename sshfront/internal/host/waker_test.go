package host

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/archival"
	"moniker/sshfront/fake"
)

// sleepers returns sessions that wait for news, and counts their wake-ups.
func sleepers(w *waker, n int) (all []*sleeper, woken *atomic.Int64) {
	woken = new(atomic.Int64)
	for range n {
		count := func() { woken.Add(1) }
		s := &sleeper{onEvents: count, onSeat: count}
		w.release(s, true)
		all = append(all, s)
	}
	return all, woken
}

// finish lets the sessions that have a slot return it.
func finish(w *waker, all []*sleeper) {
	for _, s := range slices.DeleteFunc(slices.Clone(all), func(s *sleeper) bool { return !s.holds }) {
		w.release(s, true)
	}
}

func TestOnlyAFewSessionsAreWokenAtOnce(t *testing.T) {
	for name, wake := range map[string]func(*waker, []*sleeper){
		"events": func(w *waker, all []*sleeper) { w.call(slices.Clone(all)); w.call(slices.Clone(all[8:])) },
		"seats": func(w *waker, all []*sleeper) {
			for _, s := range all {
				w.seatChanged(s)
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &waker{slots: 8}
			all, woken := sleepers(w, 100)
			wake(w, all)
			for i, s := range all {
				if n := int(woken.Load()); n <= i || n > i+w.slots {
					t.Fatalf("%s: %d sessions are woken, and %d are done", name, n, i)
				}
				w.release(s, true)
			}
			if woken.Load() != 100 {
				t.Errorf("%s: %d wake-ups", name, woken.Load())
			}
		})
	}
}

func TestSmallRoomDoesNotWaitForALargeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &waker{slots: 8}
		large, _ := sleepers(w, 1000)
		w.call(slices.Clone(large))
		small := large[998:] // they are in both rooms
		w.call(slices.Clone(small))
		finish(w, large)
		if !small[0].holds || !small[1].holds {
			t.Error("the small room still waits")
		}
	})
}

func TestBusySessionIsWokenOnceItWaits(t *testing.T) {
	w := &waker{slots: 8}
	all, woken := sleepers(w, 1)
	w.release(all[0], false)
	w.call(slices.Clone(all))
	if woken.Load() != 0 || w.taken != 0 {
		t.Errorf("%d wake-ups of a busy session, which has %d slots", woken.Load(), w.taken)
	}
	w.release(all[0], true)
	if woken.Load() != 1 {
		t.Errorf("%d wake-ups", woken.Load())
	}
}

func TestSlotsThatAreNotReturnedAreTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &waker{slots: 8}
		all, woken := sleepers(w, 12)
		w.call(slices.Clone(all))
		<-time.After(maxHold)
		synctest.Wait()
		finish(w, all)
		if woken.Load() != 12 || w.taken != 0 {
			t.Errorf("%d sessions are woken, and %d slots are taken", woken.Load(), w.taken)
		}
	})
}

// archiveFunc is an Archive that calls a function.
type archiveFunc func()

func (f archiveFunc) Select(context.Context, archival.Query) (archival.Page, error) {
	f()
	return archival.Page{}, nil
}

func TestSessionHoldsNoSlotWhileItReadsTheArchive(t *testing.T) {
	h, taken := New(Config{Cluster: feedOnly{feed: &fake.Feed{}}}), -1
	h.Archive = archiveFunc(func() { taken = h.audience.waker.taken })
	l := &listener{sleeper: sleeper{onEvents: func() {}}}
	h.audience.listen(l, []group{userGroup("zoe")})
	defer h.audience.leave(l)
	h.audience.waker.release(&l.sleeper, true)
	held := l.holds
	_, _ = h.archiveOf("zoe").Select(t.Context(), archival.Query{})
	if !held || taken != 0 {
		t.Errorf("it had a slot: %v; %d are taken during the read", held, taken)
	}
}
