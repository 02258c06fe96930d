package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

const phone = id.Fingerprint("SHA256:phone")

// newTwoKeyHarness returns a cluster in which alice is logged in on n1 and has added her phone's key.
func newTwoKeyHarness(t *testing.T) (st *harness, aliceSession id.Session, token id.Token) {
	st = newHarness(t)
	aliceSession = sessionID(incA, 1)
	token = st.attach(aliceSession, alice, nick("alice")).Token
	st.mustApply(incA, OpenCode{aliceSession, token, keyring.Proof{1}})
	st.mustApply(incB, AddKey{phone, keyring.Proof{1}})
	return st, aliceSession, token
}

// attachWithKey returns an Attach command for a login with the given key.
func attachWithKey(s id.Session, who id.Identity, key id.Fingerprint, name string) Attach {
	return Attach{Session: s, Identity: who, Nick: nick(name), By: key}
}

func TestAddedKeyAuthenticatesSameUser(t *testing.T) {
	st, _, token := newTwoKeyHarness(t)
	a := st.mustApply(incB, attachWithKey(sessionID(incB, 1), alice, phone, "alice"))
	if a.Token != token {
		t.Fatalf("by another key she has token %s, had %s", a.Token, token)
	}
	if row, _ := st.s.Lease().Session(sessionID(incB, 1)); row.Identity != alice || row.Print() != phone {
		t.Fatalf("her session is %+v", row)
	}
	st.wantRefused(incB, attachWithKey(sessionID(incB, 2), phone.Own(), "", "phone"), NotByKey)
	st.wantRefused(incB, attachWithKey(sessionID(incB, 2), alice, "SHA256:other", "alice"), NotByKey)
	st.mustApply(incA, AddOperator{phone.Own(), "whichever", ""})
	if _, ok := st.s.Members().Operator(alice); !ok {
		t.Fatal("a key of hers was made an operator's, and she is none")
	}
	st.mustApply(incA, RemoveOperator{phone.Own()})
	st.mustApply(incA, ReserveNick{nick("al"), phone.Own(), ""})
	st.wantNick("al", lease.Reserved, alice)
	st.reloadFromSnapshot()
	st.mustApply(incB, attachWithKey(sessionID(incB, 3), alice, phone, "alice"))
}

// A key that has its own identity is added to another user. The key's former identity is deleted.
func TestAddingKeyDeletesItsFormerIdentity(t *testing.T) {
	st := newHarness(t)
	aliceSession, phoneSession := sessionID(incA, 1), sessionID(incB, 1)
	token := st.attach(aliceSession, alice, nick("alice")).Token
	own := st.attach(phoneSession, phone.Own(), nick("stray")).Token
	st.mustApply(incB, joinCommand(phoneSession, own, "#strays"))
	st.mustApply(incB, Post{Session: phoneSession, Token: own, To: "alice", Text: "psst"})
	st.mustApply(incB, KeepNick{phoneSession, own, true})
	st.mustApply(incB, OpenCode{phoneSession, own, keyring.Proof{9}})
	st.mustApply(incA, OpenCode{aliceSession, token, keyring.Proof{1}})
	st.mustApply(incB, AddKey{phone, keyring.Proof{1}})
	st.wantEvents(turn.Detached, turn.Freed, turn.RoomParted, turn.RoomParted, turn.KeyAdded)
	if e := st.last.Events[0]; e.Cause != turn.KeyMoved || e.Session != phoneSession {
		t.Fatalf("told %+v", e)
	}
	for _, e := range st.last.Events[2:4] {
		if e.Nick != "stray" {
			t.Fatalf("%q leaves %s", e.Nick, e.Place)
		}
	}
	st.wantNick("stray", lease.Free, "")
	if _, known := st.s.Users().Get(phone.Own()); known || len(st.s.Rooms().Reads(phone.Own())) > 0 {
		t.Fatal("it is remembered")
	}
	st.wantRefused(incB, Post{Session: phoneSession, Token: own, Room: "#lobby", Text: "x"}, NoSession)
	st.wantRefused(incA, AddKey{"SHA256:third", keyring.Proof{9}}, NoSuchCode) // the identity that created the code was deleted
}

func TestPairingCodeIsSingleUseAndExpires(t *testing.T) {
	st, aliceSession, token := newTwoKeyHarness(t)
	st.wantRefused(incB, AddKey{"SHA256:third", keyring.Proof{1}}, NoSuchCode)
	st.wantRefused(incB, AddKey{"SHA256:third", keyring.Proof{2}}, NoSuchCode)
	open := func(n byte) { st.mustApply(incA, OpenCode{aliceSession, token, keyring.Proof{n}}) }
	open(3)
	st.wantRefused(incA, OpenCode{aliceSession, token, keyring.Proof{3}}, Exists)
	st.wantRefused(incA, OpenCode{aliceSession, token + 1, keyring.Proof{4}}, Fenced)
	open(4) // opening code 4 cancels the pending code 3
	st.wantRefused(incB, AddKey{"SHA256:third", keyring.Proof{3}}, NoSuchCode)
	st.advanceTime(keyring.CodeLife - 1)
	st.wantRefused(incB, AddKey{phone, keyring.Proof{4}}, Exists) // a refused AddKey does not consume the one-time code
	st.reloadFromSnapshot()
	st.mustApply(incB, AddKey{"SHA256:third", keyring.Proof{4}})
	open(5)
	st.advanceTime(keyring.CodeLife)
	st.wantRefused(incB, AddKey{"SHA256:fourth", keyring.Proof{5}}, NoSuchCode)
	open(6)
	if n := st.s.Keys().Codes(); n != 1 {
		t.Fatalf("%d codes are kept", n)
	}
}

func TestRemovingKeyEndsItsSessionsAndBlocksItsLogins(t *testing.T) {
	st, aliceSession, token := newTwoKeyHarness(t)
	phoneSession := sessionID(incB, 1)
	st.mustApply(incB, attachWithKey(phoneSession, alice, phone, "alice"))
	st.mustApply(incB, attachWithKey(sessionID(incB, 2), alice, phone, "al"))
	st.wantRefused(incA, RemoveKey{aliceSession, token, "SHA256:bob"}, NotThere)
	st.wantRefused(incB, RemoveKey{aliceSession, token, phone}, NoSession)
	st.mustApply(incA, RemoveKey{aliceSession, token, phone})
	st.wantEvents(turn.KeyRemoved, turn.Detached, turn.Detached, turn.Graced)
	if e := st.last.Events[1]; e.Cause != turn.KeyGone || e.Session != phoneSession {
		t.Fatalf("told %+v", e)
	}
	st.wantNick("al", lease.Grace, alice)
	st.wantRefused(incB, Post{Session: phoneSession, Token: token, Room: "#lobby", Text: "x"}, NoSession)
	st.reloadFromSnapshot()
	st.wantRefused(incB, attachWithKey(sessionID(incB, 3), alice, phone, "alice"), KeyDenied)
	st.wantRefused(incB, attachWithKey(sessionID(incB, 3), phone.Own(), "", "phone"), KeyDenied)
	st.wantRefused(incA, AddOperator{phone.Own(), "", ""}, KeyDenied)
	st.wantRefused(incA, RemoveKey{aliceSession, token, alice.First()}, LastKey)

	bobToken := st.attach(sessionID(incB, 4), bob, nick("bob")).Token
	st.mustApply(incB, OpenCode{sessionID(incB, 4), bobToken, keyring.Proof{7}})
	st.wantRefused(incB, AddKey{phone, keyring.Proof{7}}, KeyTaken) // only alice may add her removed key again
	st.mustApply(incA, OpenCode{aliceSession, token, keyring.Proof{8}})
	st.mustApply(incB, AddKey{phone, keyring.Proof{8}})
	st.mustApply(incB, attachWithKey(sessionID(incB, 5), alice, phone, "alice"))
}

// An identity survives the removal of its first key. The removed key cannot log in as that identity again, even after
// the user is evicted.
func TestRemovedFirstKeyStaysDenied(t *testing.T) {
	st, _, token := newTwoKeyHarness(t)
	phoneSession := sessionID(incB, 1)
	st.mustApply(incB, attachWithKey(phoneSession, alice, phone, "alice"))
	st.setSetting(setting.LimitKeys, 2)
	st.mustApply(incB, RemoveKey{phoneSession, token, alice.First()})
	for i := range 5 {
		p, key := keyring.Proof{byte(10 + i)}, id.Fingerprint(fmt.Sprint("SHA256:key", i))
		st.mustApply(incB, OpenCode{phoneSession, token, p})
		st.mustApply(incB, AddKey{key, p})
		st.wantRefused(incB, OpenCode{phoneSession, token, keyring.Proof{99}}, TooMany)
		st.mustApply(incB, RemoveKey{phoneSession, token, key})
	}
	if n := st.s.Keys().Len(); n != 4 { // the rows are for two removed keys, alice's first key and her phone key
		t.Fatalf("%d keys have a row", n)
	}
	st.wantRefused(incA, attachWithKey(sessionID(incA, 5), alice, "", "alice"), KeyDenied)
	st.wantRefused(incA, attachWithKey(sessionID(incA, 5), "SHA256:key4", "", "k"), KeyDenied)
	st.mustApply(incA, attachWithKey(sessionID(incA, 5), "SHA256:key0", "", "k")) // the record of this key was evicted, so it logs in as a new identity
	st.mustApply(incB, Release{Session: phoneSession})
	st.setSetting(setting.LimitPeople, 10)
	for i := range 12 {
		s := sessionID(incA, uint64(20+i))
		st.mustApply(incA, Attach{Session: s, Identity: id.Identity(fmt.Sprint("SHA256:p", i)), Nick: nick(fmt.Sprint("p", i))})
		st.mustApply(incA, Release{Session: s})
	}
	if _, known := st.s.Users().Get(alice); known {
		t.Fatal("she is remembered")
	}
	st.wantRefused(incA, attachWithKey(sessionID(incA, 6), alice, "", "alice"), KeyDenied)
	st.mustApply(incB, attachWithKey(sessionID(incB, 6), alice, phone, "alice"))
}

// After a user is evicted, each of their keys logs in as a separate new identity.
func TestKeysAreEvictedWithTheirUser(t *testing.T) {
	st, aliceSession, _ := newTwoKeyHarness(t)
	st.mustApply(incA, Release{Session: aliceSession})
	st.setSetting(setting.LimitPeople, 10)
	for i := range 12 {
		s := sessionID(incA, uint64(20+i))
		st.mustApply(incA, Attach{Session: s, Identity: id.Identity(fmt.Sprint("SHA256:p", i)), Nick: nick(fmt.Sprint("p", i))})
		st.mustApply(incA, Release{Session: s})
	}
	if n := st.s.Keys().Len(); n != 0 {
		t.Fatalf("%d keys have a row", n)
	}
	st.mustApply(incB, attachWithKey(sessionID(incB, 1), phone.Own(), "", "phone"))
}

func TestOperatorKeyCannotBeAddedToAnotherUser(t *testing.T) {
	st := newHarness(t)
	aliceSession := sessionID(incA, 1)
	token := st.attach(aliceSession, alice, nick("alice")).Token
	st.mustApply(incA, AddOperator{phone.Own(), "", ""})
	st.mustApply(incA, OpenCode{aliceSession, token, keyring.Proof{1}})
	st.wantRefused(incB, AddKey{phone, keyring.Proof{1}}, KeyTaken)
	st.mustApply(incA, AddOperator{alice, "", ""})
	st.mustApply(incB, AddKey{phone, keyring.Proof{1}})
	if all := st.s.Members().Operators(); len(all) != 1 || all[0].ID != alice {
		t.Fatalf("operators are %+v", all)
	}
}

func TestTotalKeyLimitIsEnforced(t *testing.T) {
	st, aliceSession, token := newTwoKeyHarness(t)
	st.setSetting(setting.LimitAllKeys, 10)
	for i := range 20 {
		a := st.applyCommand(incA, OpenCode{aliceSession, token, keyring.Proof{byte(10 + i)}})
		if a.Code == TooMany && a.Refusal.Limit == 10 {
			if n := st.s.Keys().Len() + st.s.Keys().Codes(); n > 10 {
				t.Fatalf("%d keys and codes", n)
			}
			return
		}
		st.mustApply(incB, AddKey{id.Fingerprint(fmt.Sprint("SHA256:key", i)), keyring.Proof{byte(10 + i)}})
	}
	t.Fatal("there is no end")
}

// newLostKeyHarness returns a cluster in which alice, a member of #ops, has lost her key. She has logged in with a
// new key under the nickname "stray".
func newLostKeyHarness(t *testing.T) (st *harness, phoneSession id.Session) {
	st = newHarness(t)
	aliceSession, phoneSession := sessionID(incA, 1), sessionID(incB, 1)
	token := st.attach(aliceSession, alice, nick("alice")).Token
	st.mustApply(incA, joinCommand(aliceSession, token, "#ops"))
	st.mustApply(incA, Detach{Session: aliceSession})
	st.mustApply(incB, attachWithKey(phoneSession, phone.Own(), phone, "stray"))
	return st, phoneSession
}

func TestOperatorReplacesLostKey(t *testing.T) {
	st, phoneSession := newLostKeyHarness(t)
	st.mustApply(incA, AssignKey{alice, phone, bob})
	st.wantEvents(turn.Detached, turn.Freed, turn.RoomParted, turn.KeyAdded)
	if e := st.last.Events[3]; e.Identity != alice || e.Cause != turn.ByOperator || e.By != bob {
		t.Fatalf("told %+v", e)
	}
	st.reloadFromSnapshot()
	st.wantRefused(incB, attachWithKey(phoneSession, phone.Own(), phone, "stray"), NotByKey)
	st.mustApply(incB, attachWithKey(phoneSession, alice, phone, "alice"))
	if !st.s.Rooms().In("#ops", alice) {
		t.Fatal("she is not in her room")
	}
	st.wantRefused(incA, AssignKey{alice, phone, bob}, Exists)
	st.wantRefused(incA, RevokeKey{bob, phone, bob}, NotThere)
	st.mustApply(incA, RevokeKey{alice, alice.First(), bob})
	if e := st.last.Events[0]; e.Kind != turn.KeyRemoved || e.Cause != turn.ByOperator || e.By != bob {
		t.Fatalf("told %+v", e)
	}
	st.wantRefused(incA, attachWithKey(sessionID(incA, 2), alice, "", "alice"), KeyDenied)
	st.wantRefused(incA, RevokeKey{alice, phone, bob}, LastKey)
	st.mustApply(incA, AssignKey{alice, alice.First(), bob}) // alice has found her lost key
	st.mustApply(incA, attachWithKey(sessionID(incA, 2), alice, "", "alice"))
}

func TestOperatorCannotAssignKeysOfOthers(t *testing.T) {
	st, phoneSession := newLostKeyHarness(t)
	st.wantRefused(incA, AssignKey{"SHA256:unknown", phone, ""}, NoSuchNick)
	st.wantRefused(incA, AssignKey{id.Guest("1"), phone, ""}, NoKey)
	st.wantRefused(incA, AssignKey{alice, id.Guest("1").First(), ""}, NoKey)
	token := st.s.Lease().Nick("stray").Token
	st.mustApply(incB, KeepNick{phoneSession, token, true})
	st.wantRefused(incA, AssignKey{alice, phone, ""}, Taken)
	st.mustApply(incB, KeepNick{phoneSession, token, false})
	st.mustApply(incA, Ban{What: ban.Out, Subject: "SHA256:banned"})
	st.wantRefused(incA, AssignKey{alice, "SHA256:banned", ""}, Banned)
	st.mustApply(incA, AddOperator{phone.Own(), "", ""})
	st.wantRefused(incA, AssignKey{alice, phone, ""}, KeyTaken)
	st.mustApply(incA, RemoveOperator{phone.Own()})
	st.mustApply(incA, AssignKey{phone.Own(), "SHA256:second", ""})
	st.wantRefused(incA, AssignKey{alice, phone, ""}, KeyTaken)
	st.wantRefused(incA, AssignKey{alice, "SHA256:second", ""}, KeyTaken)
	st.setSetting(setting.LimitKeys, 1)
	st.wantRefused(incA, AssignKey{alice, "SHA256:third", ""}, TooMany)
}

// Removing a key must cancel the user's pending code for adding another key. The removed key may have been stolen,
// and the thief may have created the code.
func TestKeyRemovalCancelsPairingCodeAtLevel3(t *testing.T) {
	for level, want := range map[uint64]Code{2: OK, 3: NoSuchCode} {
		for _, byOperator := range []bool{false, true} {
			st, a, b := newHarnessAtLevel(t, level), incA+200, incB+200
			aliceSession, thief := sessionID(a, 1), sessionID(b, 1)
			token := st.attach(aliceSession, alice, nick("alice")).Token
			st.mustApply(a, AssignKey{Who: alice, Key: phone})
			st.mustApply(b, attachWithKey(thief, alice, phone, "alice"))
			st.mustApply(b, OpenCode{thief, token, keyring.Proof{1}})
			if byOperator {
				st.mustApply(a, RevokeKey{Who: alice, Key: phone})
			} else {
				st.mustApply(a, RemoveKey{aliceSession, token, phone})
			}
			st.reloadFromSnapshot()
			if got := st.applyCommand(b, AddKey{"SHA256:thief", keyring.Proof{1}}).Code; got != want {
				t.Errorf("level %d, by an operator: %v: the code is answered with %v", level, byOperator, got)
			}
		}
	}
}

func TestKeyAssignedByOperatorStartsUnusedAtLevel3(t *testing.T) {
	for level, want := range map[uint64]bool{2: true, 3: false} {
		st, a := newHarnessAtLevel(t, level), incA+200
		st.attach(sessionID(a, 1), alice, nick("alice"))
		st.advanceTime(id.Second)
		st.mustApply(a, AssignKey{Who: alice, Key: phone})
		if k, _ := st.s.Keys().Key(phone); (k.Used != 0) != want {
			t.Errorf("level %d: the key is %+v", level, k)
		}
	}
}
