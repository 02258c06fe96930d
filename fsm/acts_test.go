package fsm

import (
	"slices"
	"testing"

	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

func TestActIsRecordedBeforeItEnds(t *testing.T) {
	st := newestStory(t)
	st.attach(sess(incB+200, 1), alice, nick("alice"))
	st.pass(id.Second)
	check := func(begin BeginAct, want audit.Act) {
		t.Helper()
		want.ID, want.Wall = st.ok(incA+200, begin).Event, id.Wall(st.now)+1
		st.told(turn.ActBegun)
		newest := func() audit.Act {
			all := restored(t, st.s).Acts().Acts()
			return all[len(all)-1]
		}
		if got := newest(); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		want.Ended, want.Result = true, audit.Result{Exit: 1, Error: "no"}
		st.ok(incA+200, EndAct{want.ID, want.Result})
		if got := newest(); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		st.refused(incA+200, EndAct{Act: want.ID}, NotThere) // a result is final
	}
	check(BeginAct{Who: alice, Address: "192.0.2.7", Command: "ban add mallory"},
		audit.Act{Who: alice, Name: "alice", Address: "192.0.2.7", Node: "n1", Command: "ban add mallory"})
	check(BeginAct{UID: 1000, User: "carol", Command: "motd clear"},
		audit.Act{UID: 1000, Name: "carol", Node: "n1", Command: "motd clear"})
	st.refused(incA+200, EndAct{Act: id.Event{Index: 1, Sub: 9}}, NotThere)
}

func TestSelfErasureIsAudited(t *testing.T) {
	st := storyAt(t, 3)
	st.visitor("early", ForUser).ok(ForgetSelf{})
	st.ok(0, RaiseLevel{Level: 4})
	var want []audit.Act
	erase := func(v visitor, name string) {
		st.pass(forgetAny)
		at := v.ok(ForgetSelf{}).Event
		want = append(want, audit.Act{ID: at, Wall: id.Wall(st.now) + 1, Who: v.who, Name: name, Node: "n1", Command: "/forget", Ended: true})
	}
	erase(st.visitor("stranger", ForUser), "")
	erase(st.colleague("alice"), "alice")
	st.is("alice", lease.Free, "")

	v := st.visitor("bob", ForUser)
	v.refused(ForgetSelf{}, TooSoon)
	st.ok(newA, SetSetting{setting.Forget, 0, ""})
	v.refused(ForgetSelf{}, NoForget)
	st.ok(newA, ForgetPerson{Who: bob})
	if got := restored(t, st.s).Acts().Acts(); !slices.Equal(got, want) {
		t.Errorf("the audit has %+v, want %+v", got, want)
	}
}
