package host

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"moniker/fsm/turn"
	"moniker/sshfront/fake"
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
		l := &listener{}
		for range minResting {
			a.listen(&listener{}, []group{{ofMessages, "#a"}})
		}
		read := func(events int) {
			next := a.skip(l, at)
			skipped, _, _ := feed.Next(at, int(next-at))
			if slices.ContainsFunc(skipped, func(e turn.Event) bool { return slices.Contains(rooms, e.Place) }) {
				t.Fatalf("a member of %v goes from %d to %d", rooms, at, next)
			}
			_, at, _ = feed.Next(next, events)
		}
		l.onEvents = func() { read(0) } // while other groups have not been told
		groups, sorted, now := pending{}, uint64(0), time.Now()
		t.Repeat(map[string]func(*rapid.T){
			"say":  func(t *rapid.T) { feed.Publish([]turn.Event{{Kind: turn.Said, Place: anyRoom.Draw(t, "room")}}) },
			"read": func(t *rapid.T) { read(rapid.IntRange(0, 3).Draw(t, "events")) },
			"wait": func(*rapid.T) { a.waker.release(&l.sleeper, true) },
			"sort": func(t *rapid.T) {
				events, next, _ := feed.Next(sorted, rapid.IntRange(1, 4).Draw(t, "events"))
				a.sort(groups, events, span{sorted, next}, false)
				sorted, now = next, now.Add(10*time.Millisecond)
				a.wake(groups, sorted, now)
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

func TestOnlyALargeRoomRestsBetweenLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		feed := &fake.Feed{}
		a := &New(Config{Cluster: feedOnly{feed: feed}}).audience
		woken := map[string]*atomic.Int64{"#large": {}, "#small": {}}
		for name, n := range map[string]int{"#large": minResting, "#small": minResting - 1} {
			for range n {
				l := &listener{}
				l.onEvents = func() { woken[name].Add(1); go a.waker.release(&l.sleeper, true) }
				a.listen(l, []group{{ofMessages, name}})
				defer a.leave(l)
				a.waker.release(&l.sleeper, true)
			}
		}
		expect := func(when string, large, small int64) {
			synctest.Wait()
			if l, s := woken["#large"].Swap(0), woken["#small"].Swap(0); l != large*minResting || s != small*(minResting-1) {
				t.Errorf("%s: %d wake-ups in the large room, %d in the small one", when, l, s)
			}
		}
		say := func() {
			feed.Publish([]turn.Event{{Kind: turn.Said, Place: "#large"}, {Kind: turn.Said, Place: "#small"}})
			feed.Wake()
		}
		expect("at the start", 1, 1)
		for range 2 {
			say()
			expect("after a pause", 1, 1)
			for range 3 {
				say()
				expect("during the rest", 0, 1)
			}
			<-time.After(minResting * restPerSession)
			expect("after the rest", 1, 0)
			<-time.After(maxRest)
		}
	})
}
