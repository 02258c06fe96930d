package fsm

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// logInTeamMember logs in a user and adds them to the team.
func (st *harness) logInTeamMember(name string) testUser {
	st.t.Helper()
	v := st.logIn(name, ForUser)
	st.mustApply(upgradedIncA, JoinTeam{Nick: nick(name), Owner: v.who})
	return v
}

// advanceAndTick advances time, renews the incarnation's lease and applies a Tick.
func (st *harness) advanceAndTick(d id.Duration, inc id.Incarnation) {
	st.t.Helper()
	st.advanceTime(d)
	st.renew(inc)
	st.tick()
}

func TestTeamNickExpiresOnlyAfterUserLeavesTeam(t *testing.T) {
	for name, interrupt := range map[string]func(*harness){
		"running":  func(*harness) {},
		"snapshot": (*harness).reloadFromSnapshot,
		"new epoch": func(st *harness) {
			st.beginEpoch(upgradedIncA)
			st.next[upgradedIncA] = 0
		},
	} {
		t.Run(name, func(t *testing.T) {
			st := newUpgradedHarness(t)
			reservation := id.Duration(st.s.Settings().Get(setting.RegistrationTTL))
			st.mustApply(upgradedIncA, Detach{Session: st.logInTeamMember("alice").s})
			st.mustApply(upgradedIncA, JoinTeam{Nick: nick("bob"), Owner: bob}) // bob has never logged in
			interrupt(st)
			st.advanceAndTick(grace, upgradedIncA)
			st.advanceAndTick(2*reservation, upgradedIncA)
			st.wantNick("alice", lease.Reserved, alice)
			if due, _ := st.s.Due(); due <= st.now {
				t.Error("the leader would tick without end")
			}
			st.mustApply(upgradedIncA, LeaveTeam{Who: alice})
			st.advanceAndTick(reservation-1, upgradedIncA)
			st.wantNick("alice", lease.Reserved, alice)
			st.advanceAndTick(1, upgradedIncA)
			st.wantNick("alice", lease.Free, "")
			st.wantNick("bob", lease.Reserved, bob)
		})
	}
}

func TestTeamNickCannotBeFreedOrReassigned(t *testing.T) {
	st := newUpgradedHarness(t)
	st.mustApply(upgradedIncA, SetSetting{setting.RegistrationAuto, 1, ""})
	v := st.logInTeamMember("alice")
	st.logIn("bob", ForUser).mustApply(OpenCode{Proof: keyring.Proof{1}})
	for _, c := range []Command{
		KeepName{v.s, v.token, false}, SetKept{Key: "alice"}, FreeName{Key: "alice"}, RenameName{Key: "alice", To: nick("al")},
		AddKey{alice.First(), keyring.Proof{1}}, AssignKey{Who: bob, Key: alice.First()},
	} {
		st.wantRefused(upgradedIncA, c, OfTeam)
	}
	st.wantRefused(upgradedIncA, JoinTeam{Nick: nick("alice"), Owner: bob}, Taken)
	st.wantRefused(upgradedIncA, JoinTeam{Nick: nickWithSkeletons("a1ice", "alice"), Owner: bob}, Taken)
	v.token = st.mustApply(upgradedIncA, Claim{v.s, nick("lunch")}).Token
	v.wantRefused(GiveUp{Key: "alice"}, OfTeam)
	st.mustApply(upgradedIncA, Claim{v.s, nick("alice")})
	st.mustApply(upgradedIncA, Release{Session: v.s})
	st.wantNick("alice", lease.Reserved, alice)
}

func TestNewTeamNickReplacesOldOne(t *testing.T) {
	st := newUpgradedHarness(t)
	for _, name := range []string{"alice", "ali", "ali"} {
		st.mustApply(upgradedIncA, JoinTeam{Nick: nick(name), Owner: alice})
	}
	st.wantEvents()
	st.wantNick("alice", lease.Free, "")
	if got, _ := st.s.TeamName(alice); got != nick("ali") {
		t.Errorf("her name is %v", got)
	}
}

func TestChangingTeamNickRenamesLiveSessions(t *testing.T) {
	st := newUpgradedHarness(t)
	v := st.logInTeamMember("alice")
	st.mustApply(upgradedIncA, JoinTeam{Nick: nick("ali"), Owner: alice})
	st.wantNick("alice", lease.Free, "")
	st.wantNick("ali", lease.Held, alice)
	st.mustApply(upgradedIncA, Detach{Session: v.s})
	st.mustApply(upgradedIncA, JoinTeam{Nick: nick("al"), Owner: alice})
	st.wantNick("ali", lease.Free, "")
}

func TestLeavingTeamRevokesAccessButRetainsAccount(t *testing.T) {
	st, _ := newAllowlistHarness(t, 4)
	v := st.logInTeamMember("alice")
	v.joinChessRoom()
	v.mustApply(OpenCode{Proof: keyring.Proof{1}})
	st.mustApply(upgradedIncA, AddOperator{Identity: alice})
	st.mustApply(upgradedIncA, LeaveTeam{Who: alice})
	st.wantAllowedKeys()
	st.wantRefused(upgradedIncA, AddKey{tablet, keyring.Proof{1}}, NoSuchCode)
	st.wantRefused(upgradedIncA, LeaveTeam{Who: alice}, NotThere)
	st.wantStoredRoomOperators(alice)
	if keys := st.s.Keys().Of(alice); len(keys) != 2 {
		t.Errorf("her keys are %v", keys)
	}
}
