package host

import (
	"slices"
	"testing"

	"moniker/fsm"
	"moniker/fsm/turn"
	"moniker/sshfront/fake"
	"moniker/sshfront/record"
)

// member returns the listener of zoe, who is only in #here. place is as for Reader.LookAt.
func member(t *testing.T, way Way, place string) *listener {
	h := New(Config{Cluster: feedOnly{feed: &fake.Feed{}}})
	a := &Attachment{client: &Client{host: h, who: "zoe"}, way: way, reading: true, place: place, Access: Access{Rooms: []string{"#here"}}}
	a.listener.wake = func() {}
	a.listen()
	t.Cleanup(a.StopListening)
	return &a.listener
}

func emptyState(f func(*fsm.State)) { f(fsm.New()) }

func TestEachKindOfEventElsewhereWakesNoSessionOrIsKnownTo(t *testing.T) {
	forAll := []turn.Kind{
		turn.MotdSet,    // all terminals show it
		turn.SettingSet, // it may end any session
		turn.NodeDown,   // any user may have had a terminal there
		turn.Forgotten,  // the messages are erased in all places
	}
	forBots := []turn.Kind{turn.Granted, turn.Attached, turn.Detached, turn.Renamed}
	for way, l := range map[Way]*listener{Terminal: member(t, Terminal, "#here"), Command: member(t, Command, "#here"), Bot: member(t, Bot, "")} {
		for _, kind := range turn.Kinds() {
			e := &turn.Event{Kind: kind, Identity: "carol", Nick: "carol", To: "dave", Place: "#elsewhere"}
			want := slices.Contains(forAll, kind) || way == Bot && slices.Contains(forBots, kind)
			if woken := l.inAny(route(emptyState, e)); woken != want {
				t.Errorf("kind %d wakes a %s: %v", kind, way, woken)
			}
		}
	}
}

func TestProgramsAreWokenForEachEventThatTheyGet(t *testing.T) {
	bot, tail := member(t, Bot, ""), member(t, Command, "#here")
	for _, kind := range turn.Kinds() {
		for _, e := range []*turn.Event{{Identity: "carol", To: "zoe"}, {Identity: "carol", To: "dave"}, {Identity: "zoe"}} {
			e.Kind, e.Place = kind, "#here"
			if (turn.Event{Kind: kind}).OfOwnership() || kind == turn.Renamed {
				e.Place = ""
			}
			_, gets := record.OfEvent(e, "zoe")
			if to := route(emptyState, e); gets && (!bot.inAny(to) || e.Place != "" && !tail.inAny(to)) {
				t.Errorf("kind %d of %s goes only to %v", kind, e.Identity, to)
			}
		}
	}
}

func TestRouteIsFoundOnceForAllReaders(t *testing.T) {
	views := 0
	r := &routes{view: func(f func(*fsm.State)) { views++; emptyState(f) }}
	e := &turn.Event{Kind: turn.Freed, Why: turn.GraceOver, Identity: "carol"}
	for range 100 {
		r.of(e, 7)
	}
	r.of(e, 7+uint64(len(r.ring)))
	if views != 2 {
		t.Errorf("%d looks at the state for two events", views)
	}
}
