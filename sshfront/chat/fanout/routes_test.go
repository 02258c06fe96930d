package fanout

import (
	"slices"
	"testing"

	"moniker/fsm"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/limit/scheduler"
	"moniker/test/support/fake"
)

// newRoomSubscriber returns a subscriber for the user zoe, who is a member of #here only and is viewing the given
// place.
func newRoomSubscriber(t *testing.T, client clientkind.Kind, place string) *Subscriber {
	f := New(viewEmptyState, &fake.Feed{}, scheduler.New())
	sub := NewSubscriber(func() {})
	f.Subscribe(sub, Interest{Who: "zoe", Kind: client, Rooms: []string{"#here"}, Place: place})
	t.Cleanup(func() { f.Unsubscribe(sub) })
	return sub
}

func viewEmptyState(f func(*fsm.State)) { f(fsm.New()) }

func TestOnlyBroadcastEventKindsWakeUnrelatedSessions(t *testing.T) {
	forAll := []turn.Kind{
		turn.MotdSet,    // all terminals show it
		turn.SettingSet, // a setting change may end any session
		turn.NodeDown,   // any user may have had a terminal on that node
		turn.Forgotten,  // the messages are erased in all places
	}
	forBots := []turn.Kind{turn.Granted, turn.Attached, turn.Detached, turn.Renamed}
	for way, l := range map[clientkind.Kind]*Subscriber{clientkind.Terminal: newRoomSubscriber(t, clientkind.Terminal, "#here"),
		clientkind.Command: newRoomSubscriber(t, clientkind.Command, "#here"), clientkind.Bot: newRoomSubscriber(t, clientkind.Bot, "")} {
		for _, kind := range turn.Kinds() {
			e := &turn.Event{Kind: kind, Identity: "carol", Nick: "carol", To: "dave", Place: "#elsewhere"}
			want := slices.Contains(forAll, kind) || way == clientkind.Bot && slices.Contains(forBots, kind)
			if woken := l.isInAnyGroup(routeEvent(viewEmptyState, e)); woken != want {
				t.Errorf("kind %d wakes a %s: %v", kind, way, woken)
			}
		}
	}
}

func TestBotsAndCommandsAreWokenForEveryDeliverableEvent(t *testing.T) {
	bot, tail := newRoomSubscriber(t, clientkind.Bot, ""), newRoomSubscriber(t, clientkind.Command, "#here")
	for _, kind := range turn.Kinds() {
		for _, e := range []*turn.Event{{Identity: "carol", To: "zoe"}, {Identity: "carol", To: "dave"}, {Identity: "zoe"}} {
			e.Kind, e.Place = kind, "#here"
			if (turn.Event{Kind: kind}).OfOwnership() || kind == turn.Renamed {
				e.Place = ""
			}
			_, gets := record.OfEvent(e, "zoe")
			if to := routeEvent(viewEmptyState, e); gets && (!bot.isInAnyGroup(to) || e.Place != "" && !tail.isInAnyGroup(to)) {
				t.Errorf("kind %d of %s goes only to %v", kind, e.Identity, to)
			}
		}
	}
}

func TestEventRouteIsComputedOnceAndCached(t *testing.T) {
	views := 0
	r := &routeCache{view: func(f func(*fsm.State)) { views++; viewEmptyState(f) }}
	e := &turn.Event{Kind: turn.Freed, Cause: turn.GraceOver, Identity: "carol"}
	for range 100 {
		r.lookup(e, 7)
	}
	r.lookup(e, 7+uint64(len(r.ring)))
	if views != 2 {
		t.Errorf("%d looks at the state for two events", views)
	}
}
