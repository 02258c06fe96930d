package fanout

import (
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"moniker/fsm/turn"
	"moniker/sshfront/limit/scheduler"
	"moniker/sshfront/limit/scheduler/schedulertest"
	"moniker/sshfront/wakeup"
	"moniker/test/support/fake"
)

// A subscriber's cursor may be ahead of or behind the fanout's cursor, and the subscriber may change its rooms at any
// time. The subscriber must never skip an event from one of its rooms.
func TestSubscriberNeverSkipsEventsOfSubscribedRooms(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		feed := &fake.Feed{}
		a := New(viewEmptyState, feed, scheduler.New())
		a.stop = make(chan struct{}) // the test routes events in place of the goroutine
		anyRoom := rapid.SampledFrom([]string{"#a", "#b", "#c"})
		var rooms []string
		var at uint64
		l := &Subscriber{wake: func() {}}
		a.subscribe(&Subscriber{wake: func() {}}, []subscriberGroup{{groupMessages, "#a"}}) // keep the fanout non-empty, so that it never starts its goroutine
		defer schedulertest.Stall(a.scheduler)()                                            // the test decides when a group has been woken
		read := func(events int) {
			next := a.NextRelevantCursor(l, at)
			skipped, _, _ := feed.Next(at, int(next-at))
			if slices.ContainsFunc(skipped, func(e turn.Event) bool { return slices.Contains(rooms, e.Place) }) {
				t.Fatalf("a member of %v goes from %d to %d", rooms, at, next)
			}
			_, at, _ = feed.Next(next, events)
		}
		groups, sorted := pendingEvents{}, uint64(0)
		t.Repeat(map[string]func(*rapid.T){
			"say":  func(t *rapid.T) { feed.Publish([]turn.Event{{Kind: turn.Said, Place: anyRoom.Draw(t, "room")}}) },
			"read": func(t *rapid.T) { read(rapid.IntRange(0, 3).Draw(t, "events")) },
			"woken": func(t *rapid.T) {
				if m := a.groups[subscriberGroup{groupMessages, anyRoom.Draw(t, "room")}]; m != nil {
					m.waking.Store(false)
				}
			},
			"sort": func(t *rapid.T) {
				events, next, _ := feed.Next(sorted, rapid.IntRange(1, 4).Draw(t, "events"))
				a.routeEvents(groups, events, cursorRange{sorted, next}, false)
				sorted = next
				a.wakeGroups(groups, sorted, wakeup.NewSignal(), a.stop)
			},
			"move": func(t *rapid.T) { // simulates a session that enters a place
				rooms = rapid.SliceOfDistinct(anyRoom, rapid.ID).Draw(t, "rooms")
				var to []subscriberGroup
				for _, name := range rooms {
					to = append(to, subscriberGroup{groupMessages, name})
				}
				at = feed.Head()
				a.subscribe(l, to)
			},
		})
	})
}

func TestMessageWakesCurrentSubscribersOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		feed := &fake.Feed{}
		a := New(viewEmptyState, feed, scheduler.New())
		woken := ""
		join := func(name string) *Subscriber {
			sub := NewSubscriber(func() { woken += name })
			a.subscribe(sub, []subscriberGroup{{groupMessages, "#ops"}})
			synctest.Wait()
			return sub
		}
		expect := func(want string) {
			t.Helper()
			woken = ""
			feed.Publish([]turn.Event{{Kind: turn.Said, Place: "#ops"}})
			feed.Wake()
			synctest.Wait()
			if woken != want {
				t.Errorf("a message wakes %q, want %q", woken, want)
			}
		}
		first := join("a")
		expect("a")
		defer a.Unsubscribe(join("b"))
		expect("ab")
		a.Unsubscribe(first)
		expect("b")
	})
}

// No virtual time passes in this test, which shows that delivery does not depend on a timer.
func TestWakeUpsCoalesceOnlyWhileSchedulerIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1000
		feed := &fake.Feed{}
		a := New(viewEmptyState, feed, scheduler.New())
		woken := make(chan int, 10*size)
		for i := range size {
			l := &Subscriber{wake: func() { woken <- i }}
			a.subscribe(l, []subscriberGroup{{groupMessages, "#large"}})
			defer a.Unsubscribe(l)
		}
		expect := func(when string, passes int) {
			synctest.Wait()
			if len(woken) != passes*size {
				t.Fatalf("%s: %d wake-ups", when, len(woken))
			}
			for i := range passes * size {
				if got := <-woken; got != i%size {
					t.Fatalf("%s: wake-up %d is for session %d", when, i, got)
				}
			}
		}
		post := func(lines int) {
			for range lines {
				feed.Publish([]turn.Event{{Kind: turn.Said, Place: "#large"}})
				feed.Wake()
				synctest.Wait()
			}
		}
		expect("at the start", 1)
		post(5)
		expect("with time to spare", 5)
		resume := schedulertest.Stall(a.scheduler)
		post(5)
		resume()
		expect("on a busy node", 2)
	})
}

func TestLargeRoomFanoutDoesNotBlockSmallRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		size := 200 * runtime.GOMAXPROCS(0) // enough for several scheduler rounds
		feed := &fake.Feed{}
		a := New(viewEmptyState, feed, scheduler.New())
		var order []string
		for _, name := range append(slices.Repeat([]string{"#large"}, size), "#small") {
			l := &Subscriber{wake: func() { order = append(order, name) }}
			a.subscribe(l, []subscriberGroup{{groupMessages, name}})
			defer a.Unsubscribe(l)
		}
		synctest.Wait()
		order = nil
		resume := schedulertest.Stall(a.scheduler)
		for _, name := range []string{"#large", "#small"} {
			feed.Publish([]turn.Event{{Kind: turn.Said, Place: name}})
			feed.Wake()
			synctest.Wait()
		}
		resume()
		synctest.Wait()
		if i := slices.Index(order, "#small"); i < 0 || i == size {
			t.Errorf("the small room is woken as number %d", i)
		}
	})
}
