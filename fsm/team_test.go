package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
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
		KeepNick{v.s, v.token, false}, SetKept{Key: "alice"}, FreeNick{Key: "alice"}, RenameNick{Key: "alice", To: nick("al")},
		AddKey{alice.First(), keyring.Proof{1}}, AssignKey{Who: bob, Key: alice.First()},
	} {
		st.wantRefused(upgradedIncA, c, OfTeam)
	}
	st.wantRefused(upgradedIncA, JoinTeam{Nick: nick("alice"), Owner: bob}, Taken)
	st.wantRefused(upgradedIncA, JoinTeam{Nick: nickWithSkeletons("a1ice", "alice"), Owner: bob}, Taken)
	v.token = st.mustApply(upgradedIncA, Claim{v.s, nick("lunch")}).Token
	v.wantRefused(ReleaseUnusedNick{Key: "alice"}, OfTeam)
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
	if got, _ := st.s.TeamNick(alice); got != nick("ali") {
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
	if keys := st.s.Keys().OfUser(alice); len(keys) != 2 {
		t.Errorf("her keys are %v", keys)
	}
}

// newHarnessWithPhone returns a closed cluster in which alice is connected with her second key, and has push.
func newHarnessWithPhone(t *testing.T, level uint64) *harness {
	st, s := newHarnessAtLevel(t, level), sessionID(upgradedIncA, 1)
	st.mustApply(upgradedIncA, JoinTeam{Nick: nick("alice"), Owner: alice})
	st.enableAllowlistFor(testUser{who: alice})
	st.mustApply(upgradedIncA, AssignKey{Who: alice, Key: phone})
	token := st.mustApply(upgradedIncA, attachWithKey(s, alice, phone, "alice")).Token
	st.mustApply(upgradedIncA, SetPush{s, token, profile.On, "topic"})
	st.mustApply(upgradedIncA, OpenCode{s, token, keyring.Proof{1}})
	return st
}

func TestRetiredOrDisownedKeyLosesAllAccess(t *testing.T) {
	for _, c := range []Command{RetireKey{Who: alice, Key: phone}, DisownKey{Who: alice, Key: phone}} {
		st := newHarnessWithPhone(t, 6)
		st.mustApply(upgradedIncA, c)
		st.reloadFromSnapshot()
		if len(st.s.Lease().SessionsOf(alice)) > 0 || !st.s.UnlistedKey(phone) || !st.s.Profiles().OfUser(alice).PushTopicExposed || st.s.Keys().Codes() > 0 {
			t.Errorf("%T has left a session, a listing, a trusted push topic or a code", c)
		}
		st.wantRefused(upgradedIncA, c, NotThere)
		newHarnessWithPhone(t, 5).wantRefused(upgradedIncA, c, NeedsLevel)
	}
}

func TestRetiredKeyCanBeRevokedButNotTheReverse(t *testing.T) {
	st := newHarnessWithPhone(t, 6)
	for _, step := range []struct {
		command Command
		code    Code
		revoked bool
	}{
		{RetireKey{Who: alice, Key: phone}, OK, false},
		{RetireKey{Who: alice, Key: alice.First()}, LastKey, false},
		{RevokeKey{Who: bob, Key: phone}, NotThere, false},
		{RevokeKey{Who: alice, Key: phone}, OK, true},
		{RetireKey{Who: alice, Key: phone}, NotThere, true},
		{RevokeKey{Who: alice, Key: phone}, NotThere, true},
	} {
		code := st.applyCommand(upgradedIncA, step.command).Code
		st.reloadFromSnapshot()
		if k, _ := st.s.Keys().Key(phone); code != step.code || !k.Removed || k.IsRevoked() != step.revoked {
			t.Fatalf("%#v: %v, and the key is %+v", step.command, code, k)
		}
	}
}

func TestRetiredKeysDoNotEvictRevokedKey(t *testing.T) {
	st := newHarnessWithPhone(t, 6)
	st.mustApply(upgradedIncA, RevokeKey{Who: alice, Key: phone})
	limit := int(st.s.Settings().Get(setting.LimitKeys))
	for i := range 2 * limit {
		key := id.Fingerprint(fmt.Sprint("SHA256:wrong", i))
		st.advanceTime(1)
		st.mustApply(upgradedIncA, AssignKey{Who: alice, Key: key})
		st.mustApply(upgradedIncA, RetireKey{Who: alice, Key: key})
	}
	if k, _ := st.s.Keys().Key(phone); !k.IsRevoked() || st.s.Keys().Len() != limit+2 {
		t.Errorf("the key is %+v, among %d", k, st.s.Keys().Len())
	}
}

func TestDisownKeyTakesLastKeyButNeverFirstKey(t *testing.T) {
	st := newHarnessWithPhone(t, 6)
	st.mustApply(upgradedIncA, RetireKey{Who: alice, Key: alice.First()})
	st.wantRefused(upgradedIncA, DisownKey{Who: alice, Key: alice.First()}, KeyTaken)
	st.wantRefused(upgradedIncA, DisownKey{Who: bob, Key: phone}, NotThere)
	st.mustApply(upgradedIncA, DisownKey{Who: alice, Key: phone})
	st.reloadFromSnapshot()
	st.wantRefused(upgradedIncA, attachWithKey(sessionID(upgradedIncA, 2), alice, "", "alice"), KeyDenied)
	st.wantRefused(upgradedIncA, attachWithKey(sessionID(upgradedIncA, 2), alice, phone, "alice"), NotByKey)
}

func TestUserWithoutKeyBreaksInvariantBelowLevel6(t *testing.T) {
	st := newHarnessWithPhone(t, 5)
	st.mustApply(upgradedIncA, RevokeKey{Who: alice, Key: phone})
	st.mustApply(upgradedIncA, Disallow{Identity: alice})
	st.s.keys.Remove(&st.s.turn, st.s.keys.OfUser(alice)[0], 1, keyring.Change{})
	if st.s.Invariants() == nil {
		t.Error("the state counts as valid")
	}
}
