package host

import (
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"moniker/fsm/turn"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/scheduler/schedulertest"
)

// feedOnly is a cluster that has nothing but a feed.
type feedOnly struct {
	Cluster
	feed Feed
}

func (c feedOnly) Feed() Feed { return c.feed }

// The listener reads ahead of the audience and behind it, and changes its rooms at any time.
func TestListenerSkipsNoEventOfItsRooms(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		feed := &fake.Feed{}
		a := &New(Config{Cluster: feedOnly{feed: feed}}).audience
		a.stop = make(chan struct{}) // the test sorts, and no goroutine
		anyRoom := rapid.SampledFrom([]string{"#a", "#b", "#c"})
		var rooms []string
		var at uint64
		l := &listener{wake: func() {}}
		a.listen(&listener{wake: func() {}}, []group{{ofMessages, "#a"}}) // an audience that was empty would start its goroutine
		defer schedulertest.Stall(a.scheduler)()                          // the test decides when a group has been woken
		read := func(events int) {
			next := a.skip(l, at)
			skipped, _, _ := feed.Next(at, int(next-at))
			if slices.ContainsFunc(skipped, func(e turn.Event) bool { return slices.Contains(rooms, e.Place) }) {
				t.Fatalf("a member of %v goes from %d to %d", rooms, at, next)
			}
			_, at, _ = feed.Next(next, events)
		}
		groups, sorted := pending{}, uint64(0)
		t.Repeat(map[string]func(*rapid.T){
			"say":  func(t *rapid.T) { feed.Publish([]turn.Event{{Kind: turn.Said, Place: anyRoom.Draw(t, "room")}}) },
			"read": func(t *rapid.T) { read(rapid.IntRange(0, 3).Draw(t, "events")) },
			"woken": func(t *rapid.T) {
				if m := a.groups[group{ofMessages, anyRoom.Draw(t, "room")}]; m != nil {
					m.waking.Store(false)
				}
			},
			"sort": func(t *rapid.T) {
				events, next, _ := feed.Next(sorted, rapid.IntRange(1, 4).Draw(t, "events"))
				a.sort(groups, events, span{sorted, next}, false)
				sorted = next
				a.wake(groups, sorted, NewSignal(), a.stop)
			},
			"move": func(t *rapid.T) { // as a session does that enters a place
				rooms = rapid.SliceOfDistinct(anyRoom, rapid.ID).Draw(t, "rooms")
				var to []group
				for _, name := range rooms {
					to = append(to, group{ofMessages, name})
				}
				at = feed.Head()
				a.listen(l, to)
			},
		})
	})
}

// No virtual time passes in this test, so no line waits for a timer.
func TestLinesShareAWakeUpOnlyWhileTheRoomIsBeingWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1000
		feed := &fake.Feed{}
		a := &New(Config{Cluster: feedOnly{feed: feed}}).audience
		woken := make(chan int, 10*size)
		for i := range size {
			l := &listener{wake: func() { woken <- i }}
			a.listen(l, []group{{ofMessages, "#large"}})
			defer a.leave(l)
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
		say := func(lines int) {
			for range lines {
				feed.Publish([]turn.Event{{Kind: turn.Said, Place: "#large"}})
				feed.Wake()
				synctest.Wait()
			}
		}
		expect("at the start", 1)
		say(5)
		expect("with time to spare", 5)
		resume := schedulertest.Stall(a.scheduler)
		say(5)
		resume()
		expect("on a busy node", 2)
	})
}

func TestSmallRoomDoesNotWaitForALargeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		size := 200 * runtime.GOMAXPROCS(0) // several rounds
		feed := &fake.Feed{}
		a := &New(Config{Cluster: feedOnly{feed: feed}}).audience
		var order []string
		for _, name := range append(slices.Repeat([]string{"#large"}, size), "#small") {
			l := &listener{wake: func() { order = append(order, name) }}
			a.listen(l, []group{{ofMessages, name}})
			defer a.leave(l)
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
