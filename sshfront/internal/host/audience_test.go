package host

import (
	"slices"
	"testing"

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
		read := func(events int) {
			next := a.skip(l, at)
			skipped, _, _ := feed.Next(at, int(next-at))
			if slices.ContainsFunc(skipped, func(e turn.Event) bool { return slices.Contains(rooms, e.Place) }) {
				t.Fatalf("a member of %v goes from %d to %d", rooms, at, next)
			}
			_, at, _ = feed.Next(next, events)
		}
		l.wake = func() { read(0) } // while other groups have not been told
		t.Repeat(map[string]func(*rapid.T){
			"say":  func(t *rapid.T) { feed.Publish([]turn.Event{{Kind: turn.Said, Place: anyRoom.Draw(t, "room")}}) },
			"read": func(t *rapid.T) { read(rapid.IntRange(0, 3).Draw(t, "events")) },
			"sort": func(t *rapid.T) {
				events, next, _ := feed.Next(a.sorted.Load(), rapid.IntRange(1, 4).Draw(t, "events"))
				a.sort(events, span{a.sorted.Load(), next}, false)
			},
			"move": func(t *rapid.T) {
				rooms = rapid.SliceOfDistinct(anyRoom, rapid.ID).Draw(t, "rooms")
				a.listen(l, "zoe", rooms, false)
			},
		})
	})
}
