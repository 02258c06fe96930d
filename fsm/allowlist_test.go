package fsm

import (
	"fmt"
	"slices"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

const tablet = id.Fingerprint("SHA256:tablet")

// enableAllowlistFor adds the first key of each user to the allowlist and enables the allowlist.
func (st *harness) enableAllowlistFor(users ...testUser) {
	st.t.Helper()
	for _, v := range users {
		st.mustApply(upgradedIncA, Allow{Identity: v.who})
	}
	st.mustApply(upgradedIncA, SetSetting{setting.Allowlist, 1, ""})
}

// newAllowlistHarness returns a cluster whose allowlist admits alice's first key and her phone key.
func newAllowlistHarness(t *testing.T, level uint64) (*harness, testUser) {
	st := newHarnessAtLevel(t, level)
	v := st.logIn("alice", ForUser)
	st.enableAllowlistFor(v)
	st.mustApply(upgradedIncA, AssignKey{Who: alice, Key: phone})
	return st, v
}

func allowlistedKeys(s *State) (all []id.Fingerprint) {
	for _, a := range s.ListedKeys() {
		all = append(all, a.Who.First())
	}
	return all
}

// keysThatCanLogIn attempts a login with each key on a copy of the state, and returns the keys that succeed.
func (st *harness) keysThatCanLogIn(keys ...id.Fingerprint) (all []id.Fingerprint) {
	st.t.Helper()
	try := st.fork(st.t)
	var logins []Proposal
	for i, key := range keys {
		who, _ := try.s.Keys().Who(key)
		logins = append(logins, try.nextProposal(upgradedIncB, attachWithKey(sessionID(upgradedIncB, uint64(1+i)), who, key, string(who))))
	}
	for i, a := range try.applyEntry(logins...).Answers {
		switch a.Code {
		case OK:
			all = append(all, keys[i])
		case NotAllowed, KeyDenied:
		default:
			st.t.Fatalf("the login of %s is answered %q", keys[i], a.Code)
		}
	}
	return all
}

// wantAllowedKeys checks that the allowlist contains exactly these keys, and that only they can log in.
func (st *harness) wantAllowedKeys(want ...id.Fingerprint) {
	st.t.Helper()
	listed, admitted := allowlistedKeys(st.s), st.keysThatCanLogIn(alice.First(), bob.First(), phone, tablet)
	if !slices.Equal(listed, want) || !slices.Equal(admitted, want) {
		st.t.Fatalf("%v are listed and %v can log in, want %v", listed, admitted, want)
	}
}

func TestAllowlistingKeyDoesNotAdmitOwnersOtherKeysAtLevel4(t *testing.T) {
	for level, want := range map[uint64][]id.Fingerprint{3: {alice.First(), phone}, 4: {phone}} {
		st, _ := newAllowlistHarness(t, level)
		st.wantAllowedKeys(alice.First(), phone)
		st.mustApply(upgradedIncA, Disallow{Identity: phone.Own()})
		st.wantAllowedKeys()
		st.mustApply(upgradedIncA, Allow{Identity: phone.Own()})
		st.wantAllowedKeys(want...)
	}
}

func TestDisallowKeyCommandRemovesOneKeyFromAllowlist(t *testing.T) {
	st, _ := newAllowlistHarness(t, 4)
	st.mustApply(upgradedIncA, DisallowKey{phone, bob})
	st.wantEvents(turn.NotAllowed)
	if e := st.last.Events[0]; e.Identity != alice || e.Key != string(phone) || e.By != bob {
		t.Errorf("the event is %+v", e)
	}
	st.wantAllowedKeys(alice.First())
	st.wantRefused(upgradedIncA, DisallowKey{Key: phone}, NotThere)
}

func TestAllowlistCommandsRejectRevokedKey(t *testing.T) {
	for _, level := range []uint64{3, 4} {
		st, _ := newAllowlistHarness(t, level)
		st.mustApply(upgradedIncA, RevokeKey{Who: alice, Key: phone})
		st.wantRefused(upgradedIncA, Disallow{Identity: phone.Own()}, NotThere)
		st.wantRefused(upgradedIncA, Allow{Identity: phone.Own()}, KeyDenied)
		st.wantAllowedKeys(alice.First())
	}
}

func TestDisallowedKeyCannotAddAnotherKey(t *testing.T) {
	proof := keyring.Proof{1}
	for _, unlist := range []Command{DisallowKey{Key: alice.First()}, Disallow{Identity: alice}} {
		st, thief := newAllowlistHarness(t, 4)
		thief.mustApply(OpenCode{Proof: proof})
		st.mustApply(upgradedIncA, unlist)
		st.mustApply(upgradedIncA, Allow{Identity: phone.Own()})
		st.wantRefused(upgradedIncA, AddKey{tablet, proof}, NoSuchCode)
		thief.wantRefused(OpenCode{Proof: proof}, NotAllowed) // the node has not yet ended the thief's session
		st.wantAllowedKeys(phone)
	}
}

func TestFullAllowlistAcceptsNewKeyOfListedUser(t *testing.T) {
	st, _ := newAllowlistHarness(t, 4)
	st.mustApply(upgradedIncA, SetSetting{setting.LimitAllowed, 2, ""})
	st.wantRefused(upgradedIncA, Allow{Identity: bob}, TooMany)
	st.mustApply(upgradedIncA, AssignKey{Who: alice, Key: tablet})
	st.wantAllowedKeys(alice.First(), phone, tablet)
}

// When a user is evicted, their keys stay on the allowlist. Each of those keys can then log in and add more keys,
// which are allowlisted too. The memory limit for user data must stop this growth.
func TestUsersCannotGrowAllowlistWithoutBound(t *testing.T) {
	const memory = 32 << 10
	st := newUpgradedHarness(t)
	st.mustApply(upgradedIncA, SetSetting{setting.LimitAllowed, 1, ""})
	st.mustApply(upgradedIncA, SetSetting{setting.LimitPeople, 10, ""})
	st.mustApply(upgradedIncA, SetSetting{setting.LimitPeopleBytes, memory, ""})
	key := func(i uint64) id.Fingerprint { return id.Fingerprint(fmt.Sprint("SHA256:", i)) }
	st.mustApply(upgradedIncA, Allow{Identity: alice})
	for i := uint64(1); i < 1000; i++ {
		s, who := sessionID(upgradedIncA, i), key(i).Own()
		if i%12 == 0 { // since alice's last login, other users' logins have caused her eviction
			who = alice
		}
		token := st.applyCommand(upgradedIncA, Attach{Session: s, Identity: who, Nick: nick("x")}).Token
		if who == alice {
			st.applyCommand(upgradedIncA, OpenCode{s, token, keyring.Proof{1}})
			st.applyCommand(upgradedIncA, AddKey{key(i), keyring.Proof{1}})
		}
		st.applyCommand(upgradedIncA, Release{Session: s})
		st.advanceTime(id.Second)
	}
	if n := st.s.Bans().AllowedLen(); n < 20 || n > memory/ban.AllowanceCost {
		t.Errorf("the list has %d keys", n)
	}
}

func TestUpgradePreservesAllowlistNotes(t *testing.T) {
	st, _ := newAllowlistHarness(t, 3)
	st.mustApply(upgradedIncA, Allow{alice, "her note", bob})
	want, _ := st.s.Listing(phone)
	st.mustApply(upgradedIncA, RevokeKey{Who: alice, Key: alice.First()})
	st.mustApply(upgradedIncA, Allow{Identity: tablet.Own()})
	st.mustApply(upgradedIncA, ReserveNick{Nick: nick("bob"), Owner: bob})
	st.mustApply(upgradedIncA, AssignKey{Who: bob, Key: tablet}) // the tablet key now belongs to bob, so its own allowlist entry has no effect
	st.wantAllowedKeys(phone)
	st.advanceTime(id.Second)
	erased := st.s.Erased()
	st.mustApply(0, RaiseLevel{Level: 4})
	st.wantEvents(turn.LevelRaised)
	st.wantAllowedKeys(phone)
	want.Who = phone.Own()
	if got, _ := st.s.Listing(phone); got != want {
		t.Errorf("the entry is %+v, want %+v", got, want)
	}
	if st.s.Erased() != erased {
		t.Error("the upgrade makes all nodes scrub their files")
	}
}

func TestLevel4CommandsAreRefusedAtLevel3(t *testing.T) {
	st, _ := newAllowlistHarness(t, 3)
	for _, c := range []Command{DisallowKey{Key: phone}, JoinTeam{Nick: nick("alice"), Owner: alice}, LeaveTeam{Who: alice}} {
		st.wantRefused(upgradedIncA, c, NeedsLevel)
	}
	st.wantRefused(upgradedIncA, SetSetting{setting.Forget, 0, ""}, BadValue)
}

func (st *harness) wantInheritedKeys(want ...id.Fingerprint) {
	st.t.Helper()
	var got []id.Fingerprint
	for _, a := range st.s.ListedKeys() {
		if a.Inherited {
			got = append(got, a.Who.First())
		}
	}
	if !slices.Equal(got, want) {
		st.t.Fatalf("%v are inherited, want %v", got, want)
	}
}

func TestKeysAreInheritedUntilTheyAreListed(t *testing.T) {
	st, _ := newAllowlistHarness(t, 3)
	st.mustApply(upgradedIncA, Allow{Identity: bob})
	st.mustApply(0, RaiseLevel{Level: 5})
	st.mustApply(upgradedIncA, AssignKey{Who: alice, Key: tablet})
	st.reloadFromSnapshot()
	st.wantInheritedKeys(alice.First(), phone)
	st.mustApply(upgradedIncA, Allow{Identity: alice})
	st.wantInheritedKeys(phone)
	st.beginEpoch(0xC300000000000003)
	st.wantInheritedKeys(phone)
}

func TestUpgradeThroughLevel4InheritsNoKeys(t *testing.T) {
	st, _ := newAllowlistHarness(t, 3)
	for _, level := range []uint64{4, 5} {
		st.mustApply(0, RaiseLevel{Level: level})
		st.wantInheritedKeys()
	}
}
