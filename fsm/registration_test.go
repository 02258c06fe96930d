package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// newAutoRegisterHarness returns a cluster with registration.auto enabled.
func newAutoRegisterHarness(t *testing.T) *harness {
	st := newUpgradedHarness(t)
	st.mustApply(incA+200, SetSetting{setting.RegistrationAuto, 1, ""})
	return st
}

func (st *harness) wantRegistered(name string, want bool) {
	st.t.Helper()
	if got := st.s.Lease().Nick(name).Registered; got != want {
		st.t.Errorf("%s is registered: %v, want %v", name, got, want)
	}
}

func TestLoginRegistersNickAutomatically(t *testing.T) {
	st := newAutoRegisterHarness(t)
	for name, p := range map[string]Purpose{"terminal": ForUser, "pipe": ForPipe, "bot": ForBot, "script": ForCommand} {
		st.logIn(name, p)
		st.wantRegistered(name, p != ForCommand)
	}
	st.logIn("script", ForUser)
	st.wantRegistered("script", true)

	st.mustApply(incA+200, SetSetting{setting.Guests, 1, ""})
	st.mustApply(incA+200, Attach{Session: sessionID(incA+200, 999), Identity: id.Identity("guest:1"), Nick: nick("gus")})
	st.wantRegistered("gus", false)
	st.reloadFromSnapshot()
}

func TestAutomaticRegistrationNeedsLevel3(t *testing.T) {
	newHarnessAtLevel(t, 2).wantRefused(incA+200, SetSetting{setting.RegistrationAuto, 1, ""}, BadValue)
}

func TestExistingUserIsRegisteredAtNextLogin(t *testing.T) {
	st := newUpgradedHarness(t)
	st.logIn("alice", ForUser)
	st.mustApply(incA+200, SetSetting{setting.RegistrationAuto, 1, ""})
	st.wantRegistered("alice", false)
	v := st.logIn("alice", ForUser)
	st.wantRegistered("alice", true)
	v.mustApply(KeepNick{})
	st.wantRegistered("alice", false)
}

func TestAutomaticRegistrationLeavesOneNickSlotFree(t *testing.T) {
	st := newAutoRegisterHarness(t)
	v := st.logIn("alice", ForUser)
	for i := 2; i < 10; i++ {
		name := fmt.Sprint("name", i)
		st.mustApply(v.s.Incarnation, Claim{v.s, nick(name)})
		st.wantRegistered(name, i < 5)
	}
	st.wantRegistered("alice", true)

	st.mustApply(incA+200, SetSetting{setting.LimitNames, 1, ""})
	st.logIn("bob", ForUser)
	st.wantRegistered("bob", true)
}

func TestReleaseFreesAutomaticallyRegisteredNick(t *testing.T) {
	st := newAutoRegisterHarness(t)
	one, two := st.logIn("alice", ForUser), st.logIn("alice", ForUser)
	st.mustApply(one.s.Incarnation, Release{Session: one.s})
	st.wantRegistered("alice", true)
	st.mustApply(two.s.Incarnation, Release{Session: two.s})
	if n := st.s.Lease().Nick("alice"); n.State != lease.Free {
		t.Errorf("the name is %+v", n)
	}
}

func TestAutomaticRegistrationDoesNotBypassRegisteredOnlyMode(t *testing.T) {
	st := newAutoRegisterHarness(t)
	v := st.logIn("alice", ForUser)
	st.mustApply(incA+200, SetSetting{setting.Registered, 1, ""})
	st.wantRefused(incA+200, Attach{Session: sessionID(incA+200, 999), Identity: bob, Nick: nick("bob")}, Unregistered)
	st.mustApply(v.s.Incarnation, Release{Session: v.s})
	st.logIn("alice", ForUser) // alice can still log in after /release
}
