package session

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

func TestOnlyConcernedSessionsAreWoken(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		var woken atomic.Bool
		l := &listener{wake: func() { woken.Store(true) }}
		r.host.audience.listen(l, idOf("zoe"), []string{room.Lobby})
		defer r.host.audience.leave(l)
		second := id.Session{Incarnation: leaderNode, Number: 999}
		for _, step := range []struct {
			command fsm.Command
			wakes   bool
		}{
			{fsm.Post{Session: bobs, Token: r.token("bob"), Room: "#ops", Text: "elsewhere"}, false},
			{fsm.Post{Session: bobs, Token: r.token("bob"), Room: room.Lobby, Text: "here"}, true},
			{fsm.Detach{Session: bobs}, false},
			{fsm.Attach{Session: second, Identity: idOf("bob"), Nick: nameOf("bob")}, false},
			{fsm.Claim{Session: second, Nick: nameOf("robert")}, true},
		} {
			woken.Store(false)
			before := r.cluster.feed.Head()
			r.do(step.command)
			synctest.Wait()
			if events := r.cluster.feed.Head() - before; events == 0 || woken.Load() != step.wakes {
				t.Errorf("%#v: %d events, woken: %v", step.command, events, woken.Load())
			}
		}
	})
}

func TestQuietSessionDoesNotFallOffTheFeed(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.do(fsm.Join{Session: bobs, Token: r.token("bob"), Room: "#loud", Skeletons: [2]string{"loud", "loud"}})
		synctest.Wait()
		r.do(fsm.Post{Session: bobs, Token: r.token("bob"), Room: "#loud", Text: "noise"})
		synctest.Wait()
		r.cluster.feed.Lose()
		r.bobSays("at last")
		if !alice.shows("at last") || r.host.Counts().Skipped > 0 {
			t.Errorf("%d events are skipped:\n%s", r.host.Counts().Skipped, alice.out.String())
		}
	})
}

// The listener reads ahead of the audience and behind it, and changes its rooms at any time.
func TestListenerSkipsNoEventOfItsRooms(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cluster := &lagging{}
		a, feed := &NewHost(Config{Cluster: cluster}).audience, &cluster.feed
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
				a.listen(l, "zoe", rooms)
			},
		})
	})
}
