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

func TestAuditEntryIsRecordedBeforeCommandFinishes(t *testing.T) {
	st := newUpgradedHarness(t)
	st.attach(sessionID(incB+200, 1), alice, nick("alice"))
	st.advanceTime(id.Second)
	check := func(begin BeginAuditEntry, want audit.Entry) {
		t.Helper()
		want.ID, want.Wall = st.mustApply(incA+200, begin).Event, id.Wall(st.now)+1
		st.wantEvents(turn.AuditEntryBegun)
		newest := func() audit.Entry {
			all := cloneViaSnapshot(t, st.s).AuditLog().Entries()
			return all[len(all)-1]
		}
		if got := newest(); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		want.Ended, want.Result = true, audit.Result{Exit: 1, Error: "no"}
		st.mustApply(incA+200, EndAuditEntry{want.ID, want.Result})
		if got := newest(); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
		st.wantRefused(incA+200, EndAuditEntry{Entry: want.ID}, NotThere) // a recorded result cannot be overwritten
	}
	check(BeginAuditEntry{Who: alice, Address: "192.0.2.7", Command: "ban add mallory"},
		audit.Entry{Who: alice, Name: "alice", Address: "192.0.2.7", Node: "n1", Command: "ban add mallory"})
	check(BeginAuditEntry{UID: 1000, User: "carol", Command: "motd clear"},
		audit.Entry{UID: 1000, Name: "carol", Node: "n1", Command: "motd clear"})
	st.wantRefused(incA+200, EndAuditEntry{Entry: id.Event{Index: 1, Sub: 9}}, NotThere)
}

func TestSelfErasureIsAudited(t *testing.T) {
	st := newHarnessAtLevel(t, 3)
	st.logIn("early", ForUser).mustApply(ForgetSelf{})
	st.mustApply(0, RaiseLevel{Level: 4})
	var want []audit.Entry
	erase := func(v testUser, name string) {
		st.advanceTime(selfEraseGlobalInterval)
		at := v.mustApply(ForgetSelf{}).Event
		want = append(want, audit.Entry{ID: at, Wall: id.Wall(st.now) + 1, Who: v.who, Name: name, Node: "n1", Command: "/forget", Ended: true})
	}
	erase(st.logIn("stranger", ForUser), "")
	erase(st.logInTeamMember("alice"), "alice")
	st.wantNick("alice", lease.Free, "")

	v := st.logIn("bob", ForUser)
	v.wantRefused(ForgetSelf{}, TooSoon)
	st.mustApply(upgradedIncA, SetSetting{setting.Forget, 0, ""})
	v.wantRefused(ForgetSelf{}, NoForget)
	st.mustApply(upgradedIncA, ForgetUser{Who: bob})
	if got := cloneViaSnapshot(t, st.s).AuditLog().Entries(); !slices.Equal(got, want) {
		t.Errorf("the audit has %+v, want %+v", got, want)
	}
}
