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

// admitOnly lists the first keys of some users, and turns the allowlist on.
func (st *story) admitOnly(users ...visitor) {
	st.t.Helper()
	for _, v := range users {
		st.ok(newA, Allow{Identity: v.who})
	}
	st.ok(newA, SetSetting{setting.Allowlist, 1, ""})
}

// listedAlice returns a cluster with an allowlist, which admits the first key of alice and her phone.
func listedAlice(t *testing.T, level uint64) (*story, visitor) {
	st := storyAt(t, level)
	v := st.visitor("alice", ForUser)
	st.admitOnly(v)
	st.ok(newA, AssignKey{Who: alice, Key: phone})
	return st, v
}

func listedKeys(s *State) (all []id.Fingerprint) {
	for _, a := range s.ListedKeys() {
		all = append(all, a.Who.First())
	}
	return all
}

// admitted returns the keys that are not refused at a login. It tries them on a copy of the state.
func (st *story) admitted(keys ...id.Fingerprint) (all []id.Fingerprint) {
	st.t.Helper()
	try := *st
	try.next = map[id.Incarnation]uint64{newB: st.next[newB]}
	try.reload()
	var logins []Proposal
	for i, key := range keys {
		who, _ := try.s.Keys().Who(key)
		logins = append(logins, try.proposal(newB, by(sess(newB, uint64(1+i)), who, key, string(who))))
	}
	for i, a := range try.entry(logins...).Answers {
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

// admits checks that the list shows exactly these keys, and that only they can log in.
func (st *story) admits(want ...id.Fingerprint) {
	st.t.Helper()
	listed, admitted := listedKeys(st.s), st.admitted(alice.First(), bob.First(), phone, tablet)
	if !slices.Equal(listed, want) || !slices.Equal(admitted, want) {
		st.t.Fatalf("%v are listed and %v can log in, want %v", listed, admitted, want)
	}
}

func TestLostKeyStaysOutWhenAnotherIsListed(t *testing.T) {
	for level, want := range map[uint64][]id.Fingerprint{3: {alice.First(), phone}, 4: {phone}} {
		st, _ := listedAlice(t, level)
		st.admits(alice.First(), phone)
		st.ok(newA, Disallow{Identity: phone.Own()})
		st.admits()
		st.ok(newA, Allow{Identity: phone.Own()})
		st.admits(want...)
	}
}

func TestOneKeyIsUnlisted(t *testing.T) {
	st, _ := listedAlice(t, 4)
	st.ok(newA, DisallowKey{phone, bob})
	st.told(turn.NotAllowed)
	if e := st.last.Events[0]; e.Identity != alice || e.Key != string(phone) || e.By != bob {
		t.Errorf("the event is %+v", e)
	}
	st.admits(alice.First())
	st.refused(newA, DisallowKey{Key: phone}, NotThere)
}

func TestRemovedKeyDoesNotNameItsUser(t *testing.T) {
	for _, level := range []uint64{3, 4} {
		st, _ := listedAlice(t, level)
		st.ok(newA, RevokeKey{Who: alice, Key: phone})
		st.refused(newA, Disallow{Identity: phone.Own()}, NotThere)
		st.refused(newA, Allow{Identity: phone.Own()}, KeyDenied)
		st.admits(alice.First())
	}
}

func TestUnlistedKeyBringsNoOtherKeyIn(t *testing.T) {
	proof := keyring.Proof{1}
	for _, unlist := range []Command{DisallowKey{Key: alice.First()}, Disallow{Identity: alice}} {
		st, thief := listedAlice(t, 4)
		thief.ok(OpenCode{Proof: proof})
		st.ok(newA, unlist)
		st.ok(newA, Allow{Identity: phone.Own()})
		st.refused(newA, AddKey{tablet, proof}, NoSuchCode)
		thief.refused(OpenCode{Proof: proof}, NotAllowed) // its node has not ended the session yet
		st.admits(phone)
	}
}

func TestFullListTakesTheNewKeyOfAListedUser(t *testing.T) {
	st, _ := listedAlice(t, 4)
	st.ok(newA, SetSetting{setting.LimitAllowed, 2, ""})
	st.refused(newA, Allow{Identity: bob}, TooMany)
	st.ok(newA, AssignKey{Who: alice, Key: tablet})
	st.admits(alice.First(), phone, tablet)
}

// The keys of a user who is forgotten for lack of room stay listed, and each of them can add keys again.
func TestUsersCannotGrowTheListWithoutBound(t *testing.T) {
	const memory = 32 << 10
	st := storyAt(t, 4)
	st.ok(newA, SetSetting{setting.LimitAllowed, 1, ""})
	st.ok(newA, SetSetting{setting.LimitPeople, 10, ""})
	st.ok(newA, SetSetting{setting.LimitPeopleBytes, memory, ""})
	key := func(i uint64) id.Fingerprint { return id.Fingerprint(fmt.Sprint("SHA256:", i)) }
	st.ok(newA, Allow{Identity: alice})
	for i := uint64(1); i < 1000; i++ {
		s, who := sess(newA, i), key(i).Own()
		if i%12 == 0 { // the other users have displaced her since her last visit
			who = alice
		}
		token := st.do(newA, Attach{Session: s, Identity: who, Nick: nick("x")}).Token
		if who == alice {
			st.do(newA, OpenCode{s, token, keyring.Proof{1}})
			st.do(newA, AddKey{key(i), keyring.Proof{1}})
		}
		st.do(newA, Release{Session: s})
		st.pass(id.Second)
	}
	if n := st.s.Bans().AllowedLen(); n < 20 || n > memory/ban.AllowanceCost {
		t.Errorf("the list has %d keys", n)
	}
}

func TestUpgradeKeepsTheNotesOfTheList(t *testing.T) {
	st, _ := listedAlice(t, 3)
	st.ok(newA, Allow{alice, "her note", bob})
	want, _ := st.s.Listing(phone)
	st.ok(newA, RevokeKey{Who: alice, Key: alice.First()})
	st.ok(newA, Allow{Identity: tablet.Own()})
	st.ok(newA, ReserveName{Nick: nick("bob"), Owner: bob})
	st.ok(newA, AssignKey{Who: bob, Key: tablet}) // its entry admits no key from now on
	st.admits(phone)
	st.pass(id.Second)
	erased := st.s.Erased()
	st.ok(0, RaiseLevel{Level: 4})
	st.told(turn.LevelRaised)
	st.admits(phone)
	want.Who = phone.Own()
	if got, _ := st.s.Listing(phone); got != want {
		t.Errorf("the entry is %+v, want %+v", got, want)
	}
	if st.s.Erased() != erased {
		t.Error("the upgrade makes all nodes scrub their files")
	}
}

func TestLevel3RefusesWhatLevel4Adds(t *testing.T) {
	st, _ := listedAlice(t, 3)
	for _, c := range []Command{DisallowKey{Key: phone}, JoinTeam{Nick: nick("alice"), Owner: alice}, LeaveTeam{Who: alice}} {
		st.refused(newA, c, NeedsLevel)
	}
	st.refused(newA, SetSetting{setting.Forget, 0, ""}, BadValue)
}
