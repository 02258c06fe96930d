package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// registeringStory returns a story in which registration.auto is 1.
func registeringStory(t *testing.T) *story {
	st := newestStory(t)
	st.ok(incA+200, SetSetting{setting.RegistrationAuto, 1, ""})
	return st
}

func (st *story) wantRegistered(name string, want bool) {
	st.t.Helper()
	if got := st.s.Lease().Name(name).Registered; got != want {
		st.t.Errorf("%s is registered: %v, want %v", name, got, want)
	}
}

func TestLoginRegistersTheName(t *testing.T) {
	st := registeringStory(t)
	for name, p := range map[string]Purpose{"terminal": ForUser, "pipe": ForPipe, "bot": ForBot, "script": ForCommand} {
		st.visitor(name, p)
		st.wantRegistered(name, p != ForCommand)
	}
	st.visitor("script", ForUser)
	st.wantRegistered("script", true)

	st.ok(incA+200, SetSetting{setting.Guests, 1, ""})
	st.ok(incA+200, Attach{Session: sess(incA+200, 999), Identity: id.Identity("guest:1"), Nick: nick("gus")})
	st.wantRegistered("gus", false)
	st.reload()
}

func TestAutomaticRegistrationNeedsLevel3(t *testing.T) {
	storyAt(t, 2).refused(incA+200, SetSetting{setting.RegistrationAuto, 1, ""}, BadValue)
}

func TestEarlierUserIsRegisteredAtTheNextLogin(t *testing.T) {
	st := newestStory(t)
	st.visitor("alice", ForUser)
	st.ok(incA+200, SetSetting{setting.RegistrationAuto, 1, ""})
	st.wantRegistered("alice", false)
	v := st.visitor("alice", ForUser)
	st.wantRegistered("alice", true)
	v.ok(KeepName{})
	st.wantRegistered("alice", false)
}

func TestAutomaticRegistrationLeavesRoomForAnotherName(t *testing.T) {
	st := registeringStory(t)
	v := st.visitor("alice", ForUser)
	for i := 2; i < 10; i++ {
		name := fmt.Sprint("name", i)
		st.ok(v.s.Incarnation, Claim{v.s, nick(name)})
		st.wantRegistered(name, i < 5)
	}
	st.wantRegistered("alice", true)

	st.ok(incA+200, SetSetting{setting.LimitNames, 1, ""})
	st.visitor("bob", ForUser)
	st.wantRegistered("bob", true)
}

func TestReleaseFreesANameThatALoginRegistered(t *testing.T) {
	st := registeringStory(t)
	one, two := st.visitor("alice", ForUser), st.visitor("alice", ForUser)
	st.ok(one.s.Incarnation, Release{Session: one.s})
	st.wantRegistered("alice", true)
	st.ok(two.s.Incarnation, Release{Session: two.s})
	if n := st.s.Lease().Name("alice"); n.State != lease.Free {
		t.Errorf("the name is %+v", n)
	}
}

func TestAutomaticRegistrationOpensNoClosedCluster(t *testing.T) {
	st := registeringStory(t)
	v := st.visitor("alice", ForUser)
	st.ok(incA+200, SetSetting{setting.Registered, 1, ""})
	st.refused(incA+200, Attach{Session: sess(incA+200, 999), Identity: bob, Nick: nick("bob")}, Unregistered)
	st.ok(v.s.Incarnation, Release{Session: v.s})
	st.visitor("alice", ForUser) // /release has not locked her out
}
