package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// wantLimitExceeded checks that c is refused with TooMany and the given limit.
func (st *harness) wantLimitExceeded(from id.Incarnation, c Command, limit int64) {
	st.t.Helper()
	if a := st.wantRefused(from, c, TooMany); a.Refusal == nil || a.Refusal.Limit != limit {
		st.t.Fatalf("%T: the refusal is %+v, want limit %d", c, a.Refusal, limit)
	}
}

func TestPerUserNickLimitIsEnforced(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		st.setSetting(setting.LimitNames, 2)
		st.attach(sessionID(incA, 1), alice, nick("a1"))
		st.attach(sessionID(incA, 2), alice, nick("a2"))
		st.mustApply(incA, Detach{Session: sessionID(incA, 2)})
		if st.s.Level() > 1 { // a nickname in its grace period counts towards the limit only at level 1
			st.attach(sessionID(incA, 4), alice, nick("a5"))
		}
		st.wantLimitExceeded(incA, Attach{Session: sessionID(incA, 3), Identity: alice, Nick: nick("a3")}, 2)
		st.attach(sessionID(incA, 3), alice, nick("a2")) // the limit does not apply, because alice already owns this nickname
		if st.s.Level() > 1 {
			st.mustApply(incA, Release{Session: sessionID(incA, 4)})
		}
		st.mustApply(incA, Claim{sessionID(incA, 3), nick("a3")})
		st.wantVacated("a2", alice)
		st.attach(sessionID(incB, 1), alice, nick("a3"))
		// the rename would exceed the limit, because alice's other session would still hold the nickname a3
		st.wantLimitExceeded(incA, Claim{sessionID(incA, 3), nick("a4")}, 2)
		st.mustApply(incA, Claim{sessionID(incA, 3), nick("a1")})
		st.attach(sessionID(incB, 2), bob, nick("b"))
	})
}

func TestSessionLimitEvictsLeastActiveSession(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitSessions, 3)
	token := st.attach(sessionID(incA, 1), alice, nick("alice")).Token
	st.attach(sessionID(incA, 2), alice, nick("alice"))
	st.attach(sessionID(incB, 9), alice, nick("alice"))
	wantEvicted := func(want, next id.Session) {
		t.Helper()
		st.attach(next, alice, nick("alice"))
		if e := st.last.Events[0]; e.Kind != turn.Detached || e.Cause != turn.Evicted || e.Session != want {
			t.Fatalf("%+v gave way, want %v", e, want)
		}
		st.wantNick("alice", lease.Held, alice)
	}
	st.advanceTime(id.Second)
	st.mustApply(incA, Post{Session: sessionID(incA, 1), Token: token, Room: "#lobby", Text: "x"})
	wantEvicted(sessionID(incB, 9), sessionID(incA, 3)) // this session's node has been inactive longest
	st.advanceTime(id.Second)
	wantEvicted(sessionID(incA, 2), sessionID(incA, 4)) // within one node, the least recently active session is evicted
	st.advanceTime(id.Second)
	st.mustApply(incA, Post{Session: sessionID(incA, 1), Token: token, Room: "#lobby", Text: "x"})
	wantEvicted(sessionID(incA, 3), sessionID(incA, 5))
	st.setSetting(setting.LimitSessions, 1) // a lower limit evicts several sessions at once
	st.attach(sessionID(incA, 6), alice, nick("alice"))
	if got := st.s.Lease().SessionsOf(alice); len(got) != 1 || got[0] != sessionID(incA, 6) {
		t.Fatalf("left are %v", got)
	}
	if got := st.wantNick("alice", lease.Held, alice).Token; got != token {
		t.Fatalf("she gave way to herself and has token %d, had %d", got, token)
	}
}

// A lease renewal counts as activity for all sessions of the renewing node. A session whose node has stopped renewing
// is therefore evicted first, even if that session sent the most recent message.
func TestSessionOnUnresponsiveNodeIsEvictedFirst(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitSessions, 2)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	token := st.attach(sessionID(incB, 1), alice, nick("alice")).Token
	st.advanceTime(id.Second)
	st.mustApply(incB, Post{Session: sessionID(incB, 1), Token: token, Room: "#lobby", Text: "x"})
	st.advanceTime(id.Second)
	st.renew(incA)
	st.attach(sessionID(incA, 2), alice, nick("alice"))
	if e := st.last.Events[0]; e.Cause != turn.Evicted || e.Session != sessionID(incB, 1) {
		t.Fatalf("%+v gave way", e)
	}
}

func TestGlobalNickAndSessionLimitsAreEnforced(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		st.setSetting(setting.LimitAllNames, 10)
		st.setSetting(setting.LimitAllSessions, 12)
		for i := range 10 {
			st.attach(sessionID(incA, uint64(i+1)), id.Identity(fmt.Sprint("SHA256:", i)), nick(fmt.Sprint("n", i)))
		}
		st.wantLimitExceeded(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("bob")}, 10)
		if st.s.Level() == 1 {
			st.mustApply(incA, Claim{sessionID(incA, 1), nick("bob")}) // a rename does not increase the number of nicknames
			st.mustApply(incA, Claim{sessionID(incA, 1), nick("n0")})
		} else {
			st.wantLimitExceeded(incA, Claim{sessionID(incA, 1), nick("bob")}, 10) // n0 would stay, in its grace period
		}
		st.attach(sessionID(incB, 1), "SHA256:1", nick("n1"))
		// the rename would exceed the limit, because another session would still hold the nickname n1
		st.wantLimitExceeded(incB, Claim{sessionID(incB, 1), nick("bob")}, 10)
		st.attach(sessionID(incB, 2), "SHA256:2", nick("n2"))
		st.wantLimitExceeded(incB, Attach{Session: sessionID(incB, 3), Identity: "SHA256:3", Nick: nick("n3")}, 12)
		st.mustApply(incB, Detach{Session: sessionID(incB, 2)})
		st.attach(sessionID(incB, 3), "SHA256:3", nick("n3"))
	})
}

func TestUserLimitEvictsLongestOfflineUser(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		st.setSetting(setting.LimitPeople, 10)
		who := func(i int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%02d", i)) }
		for i := range 10 {
			st.advanceTime(id.Second)
			st.renew(incA, incB)
			st.attach(sessionID(incA, uint64(i+1)), who(i), nick(fmt.Sprint("n", i)))
		}
		st.wantLimitExceeded(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("bob")}, 10) // no user can be evicted, because all are online
		// User 3 leaves before user 1. Both have a room and a read position.
		for _, i := range []int{3, 1} {
			s := sessionID(incA, uint64(i+1))
			st.advanceTime(id.Second)
			tok := st.s.Lease().Nick(fmt.Sprint("n", i)).Token
			st.mustApply(incA, joinCommand(s, tok, fmt.Sprint("#r", i)))
			st.mustApply(incA, Post{Session: s, Token: tok, Room: fmt.Sprint("#r", i), Text: "x"})
			st.mustApply(incA, Release{Session: s, Reads: []Position{{s.Number, fmt.Sprint("#r", i), id.Event{Index: st.index}}}})
		}
		st.attach(sessionID(incB, 1), bob, nick("bob"))
		if _, ok := st.s.Users().Get(who(3)); ok {
			t.Fatal("the one gone longest is remembered")
		}
		remaining := 9 // up to maxEvictedUsers are evicted at once
		if st.s.Level() == 1 {
			remaining = 10
		}
		if _, ok := st.s.Users().Get(who(1)); ok != (st.s.Level() == 1) {
			t.Fatalf("the user who left later is remembered: %v", ok)
		}
		if got := st.s.Rooms().OfUser(who(3)); len(got) > 0 {
			t.Fatalf("forgotten, and still in %v", got)
		}
		if got := st.s.Rooms().Reads(who(3)); len(got) > 0 {
			t.Fatalf("forgotten, and has read %v", got)
		}
		if _, ok := st.s.Rooms().Room("#r3"); ok || len(st.s.History().Last("#r3", 1)) > 0 {
			t.Fatal("the room with nobody in it is there")
		}
		if st.s.Users().Len() != remaining {
			t.Fatalf("%d are remembered", st.s.Users().Len())
		}
	})
}

func TestRoomLimitsAreEnforced(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitRooms, 3)
	st.setSetting(setting.LimitAllRooms, 4)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	ta := st.attach(a, alice, nick("alice")).Token
	tb := st.attach(b, bob, nick("bob")).Token
	st.mustApply(incA, joinCommand(a, ta, "#r1"))
	st.mustApply(incA, joinCommand(a, ta, "#r2"))
	st.wantLimitExceeded(incA, joinCommand(a, ta, "#r3"), 3)
	st.mustApply(incA, joinCommand(a, ta, "#r2")) // the limit does not apply, because alice is already a member of this room
	st.mustApply(incB, joinCommand(b, tb, "#r3"))
	st.mustApply(incB, Part{b, tb, "#lobby"})
	st.wantLimitExceeded(incB, joinCommand(b, tb, "#r4"), 4)
	st.mustApply(incB, joinCommand(b, tb, "#r1"))
	for _, bad := range []string{"", "#", "r1", "#UP", "#a b", "#a\x00", "@x|y", "#a!", "##a"} {
		st.wantRefused(incB, joinCommand(b, tb, bad), BadName)
	}
	st.wantRefused(incB, Part{b, tb, "#r9"}, NotInRoom)
	st.wantRefused(incB, Post{Session: b, Token: tb, Room: "#lobby", Text: "x"}, NotInRoom)
	st.wantRefused(incB, Post{Session: b, Token: tb, Room: "#r9", Text: "x"}, NotInRoom)
}

func TestMessageLengthLimitIsEnforced(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitText, 100)
	s := sessionID(incA, 1)
	tok := st.attach(s, alice, nick("alice")).Token
	if a := st.wantRefused(incA, Post{Session: s, Token: tok, Room: "#lobby", Text: strings.Repeat("x", 101)}, TooLong); a.Refusal.Limit != 100 {
		t.Fatalf("the refusal is %+v", a.Refusal)
	}
	st.wantRefused(incA, Post{Session: s, Token: tok, Room: "#lobby"}, BadName)
	st.wantRefused(incA, Post{Session: s, Token: tok, Text: "x"}, BadName)
	st.wantRefused(incA, Post{Session: s, Token: tok, Text: "x", Room: "#lobby", To: "alice"}, BadName)
	st.mustApply(incA, Post{Session: s, Token: tok, Room: "#lobby", Text: strings.Repeat("界", 100)}) // the limit counts characters, not bytes
}

func TestHistoryLimitsEvictOldestMessages(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		st.setSetting(setting.LimitRoomMessages, 30)
		st.setSetting(setting.LimitRoomBytes, 4<<10)
		st.setSetting(setting.LimitAllMessages, 100)
		s, b := sessionID(incA, 1), sessionID(incB, 1)
		tok := st.attach(s, alice, nick("alice")).Token
		st.attach(b, bob, nick("bob"))
		place := ""
		for i := range 6 { // the room messages below will evict this conversation
			st.mustApply(incA, Post{Session: s, Token: tok, To: "bob", Text: fmt.Sprint(i)})
			place = st.last.Events[0].Place
		}
		at := id.Event{Index: st.index, Sub: 1}
		st.applyEntry()
		st.mustApply(0, Renew{Incarnation: incB, Counter: 1, Reads: []Position{{1, place, at}}})
		if got := st.s.Rooms().Reads(bob); len(got) != 2 {
			t.Fatalf("bob has read %v", got)
		}
		for r := range 4 {
			room := fmt.Sprint("#r", r)
			st.mustApply(incA, joinCommand(s, tok, room))
			for i := range 40 {
				st.mustApply(incA, Post{Session: s, Token: tok, Room: room, Text: fmt.Sprint(i)})
				if got := len(st.s.History().Last(room, 100)); got != min(30, i+1) {
					t.Fatalf("%s keeps %d after %d", room, got, i+1)
				}
				if got := st.s.History().Len(); got > 100 {
					t.Fatalf("%d are kept in all", got)
				}
			}
		}
		if got := st.s.History().Last(place, 9); len(got) > 0 {
			t.Fatalf("the oldest of all are kept: %+v", got)
		}
		want := []string{"#lobby"}
		if st.s.HasArchive() {
			want = append(want, place) // the archive still has the conversation
		}
		if got := st.s.Rooms().Reads(bob); !slices.Equal(got, want) {
			t.Fatalf("bob has read positions in %v, want %v", got, want)
		}
		for range 40 {
			st.mustApply(incA, Post{Session: s, Token: tok, Room: "#lobby", Text: strings.Repeat("x", 1000)})
			bytes := 0
			for _, m := range st.s.History().Last("#lobby", 100) {
				bytes += len(m.Text)
			}
			if bytes > 4<<10 {
				t.Fatalf("%d bytes are kept", bytes)
			}
		}
		st.mustApply(incA, Post{Session: s, Token: tok, Room: "#lobby", Text: strings.Repeat("\U0001F600", history.MaxText/4)})
		if got := st.s.History().Last("#lobby", 100); len(got) != 1 {
			t.Fatalf("of one message over the limit alone, %d are kept", len(got))
		}
	})
}

func TestLimitsOnNodesJoinTokensAndOperatorsAreEnforced(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitMembers, 3)
	st.setSetting(setting.LimitTokens, 2)
	st.setSetting(setting.LimitOperators, 2)
	token := func(s string) Command { return MakeToken{ID: s, Role: member.NonVoter, TTL: id.Hour} }
	st.mustApply(incA, token("t1")) // the join token that nodeB has used does not count towards the limit
	st.mustApply(incA, token("t2"))
	st.wantLimitExceeded(incA, token("t3"), 2)
	st.mustApply(incA, AddMember{"t1", "n3", "n3", "c:1", ""})
	st.mustApply(incA, token("t3"))
	st.wantLimitExceeded(incA, AddMember{"t2", "n4", "n4", "c:1", ""}, 3)
	st.mustApply(incA, RemoveMember{"n3"})
	st.wantLimitExceeded(incA, AddMember{"t2", "n4", "n4", "c:1", ""}, 3) // removed nodes count towards the member limit
	st.wantLimitExceeded(incA, token("t4"), 2)
	st.advanceTime(id.Hour) // expired join tokens do not count towards the limit
	st.mustApply(incA, token("t4"))
	if got := st.s.Members().Tokens(); len(got) != 1 {
		t.Fatalf("tokens are %+v", got)
	}
	st.mustApply(incA, AddOperator{alice, "a", ""})
	st.mustApply(incA, AddOperator{bob, "b", alice})
	st.wantLimitExceeded(incA, AddOperator{"SHA256:c", "c", ""}, 2)
	st.mustApply(incA, AddOperator{bob, "bob", alice}) // bob is already an operator, so the command only updates his note
	st.mustApply(incA, RemoveOperator{alice})
	st.wantRefused(incA, RemoveOperator{alice}, NotThere)
	st.mustApply(incA, AddOperator{"SHA256:c", "c", ""})
	st.wantRefused(incA, AddOperator{"", "c", ""}, BadName)
}

// The limit on rooms per user is lowered below the number of rooms that an offline user is in. At the next login, the
// user is still in all of those rooms. The observer must not report these memberships as a violation of the limit.
func TestLoweredLimitDoesNotAffectExistingRooms(t *testing.T) {
	st := newHarness(t).allowGuests()
	token := st.attach(sessionID(incA, 1), alice, nick("alice")).Token
	st.mustApply(incA, joinCommand(sessionID(incA, 1), token, "#r"))
	st.mustApply(incA, Release{Session: sessionID(incA, 1)})
	st.setSetting(setting.LimitRooms, 1)
	st.applyObserved(newObserver(st.s), st.nextProposal(incA, Attach{Session: sessionID(incA, 2), Identity: alice, Nick: nick("alice")}))
	if rooms := st.s.Rooms().OfUser(alice); len(rooms) != 2 {
		t.Errorf("she is in %v", rooms)
	}
}
