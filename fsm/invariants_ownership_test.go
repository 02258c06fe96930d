package fsm

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

func TestClaimedNickIsExclusiveAndSurvivesReconnect(t *testing.T) {
	st := newHarness(t)
	a := st.attach(sessionID(incA, 1), alice, nick("alice"))
	if got := st.wantNick("alice", lease.Held, alice); got.Token != a.Token {
		t.Fatalf("alice is %+v", got)
	}
	if b := st.applyCommand(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("alice")}); b.Code != Taken || b.Refusal.Conflict.Owner != alice {
		t.Fatalf("bob got %+v", b)
	}
	st.mustApply(incA, Detach{Session: sessionID(incA, 1)})
	st.wantNick("alice", lease.Grace, alice)
	if back := st.attach(sessionID(incB, 2), alice, nick("alice")); back.Token != a.Token {
		t.Fatalf("alice came back under token %d, had %d", back.Token, a.Token)
	}
	p := st.mustApply(incB, Post{Session: sessionID(incB, 2), Token: a.Token, Room: "#lobby", Text: "hi"})
	if h := st.s.History().Last("#lobby", 5); len(h) != 1 || h[0].ID != p.Event {
		t.Fatalf("history is %+v", h)
	}
}

func TestNickAndLookAlikesHaveOneOwner(t *testing.T) {
	// The nicknames in each pair conflict, whichever is claimed first. The refusal reports the nickname that was
	// claimed first.
	for what, pair := range map[string][2]lease.Nick{
		"same key":                {nick("ann"), nick("ann")},
		"same key, other look":    {nickWithSkeletons("ann", "x", "y"), nickWithSkeletons("ann", "v", "w")},
		"both skeletons":          {nickWithSkeletons("ann", "s", "t"), nickWithSkeletons("а", "s", "t")},
		"first skeleton":          {nickWithSkeletons("ann", "s", "t"), nickWithSkeletons("а", "s", "u")},
		"second skeleton":         {nickWithSkeletons("ann", "s", "t"), nickWithSkeletons("а", "u", "t")},
		"first is second":         {nickWithSkeletons("ann", "s", "t"), nickWithSkeletons("а", "t", "u")},
		"second is first, one of": {nickWithSkeletons("ann", "s"), nickWithSkeletons("а", "u", "s")},
	} {
		for _, order := range [][2]int{{0, 1}, {1, 0}} {
			st := newHarness(t)
			first, second := pair[order[0]], pair[order[1]]
			st.attach(sessionID(incA, 1), alice, first)
			st.attach(sessionID(incB, 1), bob, nick("bob"))
			a := st.wantRefused(incB, Attach{Session: sessionID(incB, 2), Identity: bob, Nick: second}, Taken)
			if r := a.Refusal.Conflict; r.Owner != alice || r.Nick.Key != first.Key || r.State != lease.Held {
				t.Fatalf("%s: the rival is %+v", what, r)
			}
			st.wantRefused(incB, Claim{sessionID(incB, 1), second}, Taken)
			st.mustApply(incA, Detach{Session: sessionID(incA, 1)})
			if a := st.wantRefused(incB, Claim{sessionID(incB, 1), second}, Taken); a.Refusal.Conflict.Until != st.now.Add(grace) {
				t.Fatalf("%s: in grace, the rival is %+v", what, a.Refusal.Conflict)
			}
			st.attach(sessionID(incA, 3), alice, second) // a user may claim look-alikes of their own nicknames
			st.reloadFromSnapshot()
			st.wantRefused(incB, Claim{sessionID(incB, 1), first}, Taken)
		}
	}
}

func TestReleasingNickFreesItsSkeletons(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nickWithSkeletons("ann", "s", "t"))
	st.attach(sessionID(incA, 2), alice, nickWithSkeletons("anna", "s", "u"))
	st.mustApply(incA, Release{Session: sessionID(incA, 1)})
	// the nickname anna still has the skeleton "s"
	st.wantRefused(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nickWithSkeletons("x", "s")}, Taken)
	st.attach(sessionID(incB, 2), bob, nickWithSkeletons("y", "t"))
	st.mustApply(incA, Release{Session: sessionID(incA, 2)})
	st.attach(sessionID(incB, 3), bob, nickWithSkeletons("z", "s", "u"))
}

func TestRefusalReportsFirstOfTwoConflictingNicks(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nickWithSkeletons("b", "s", "t"))
	st.attach(sessionID(incA, 2), alice, nickWithSkeletons("a", "u", "v"))
	if a := st.wantRefused(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nickWithSkeletons("c", "s", "v")},
		Taken); a.Refusal.Conflict.Nick.Key != "a" {
		t.Fatalf("the rival is %+v", a.Refusal.Conflict)
	}
}

func TestOwnerReclaimsNickImmediately(t *testing.T) {
	a1, b1, b2 := sessionID(incA, 1), sessionID(incB, 1), sessionID(incB, 2)
	for _, c := range []struct {
		name  string
		setup func(*harness)
		stays []id.Session
		told  []turn.Kind
	}{
		{"held", func(*harness) {}, []id.Session{a1}, []turn.Kind{turn.Attached}},
		{"held on her node", func(st *harness) { st.attach(b1, alice, nick("alice")) }, []id.Session{a1, b1}, []turn.Kind{turn.Attached}},
		{"grace", func(st *harness) { st.mustApply(incA, Detach{Session: a1}) }, nil, []turn.Kind{turn.Attached}},
		{"the last microsecond of grace", func(st *harness) {
			st.mustApply(incA, Detach{Session: a1})
			st.advanceTime(grace - 1)
			st.renew(incA, incB)
			st.tick()
		}, nil, []turn.Kind{turn.Attached}},
		{"grace is over, the Tick is late", func(st *harness) {
			st.mustApply(incA, Detach{Session: a1})
			st.advanceTime(2 * grace)
		}, nil, []turn.Kind{turn.Attached}},
		{"under an incarnation that ended and is not swept", func(st *harness) { st.mustApply(0, Exit{incA}) }, nil,
			[]turn.Kind{turn.Detached, turn.Attached}},
		{"the same, with one that stays", func(st *harness) {
			st.attach(b1, alice, nick("alice"))
			st.mustApply(0, Exit{incA})
		}, []id.Session{b1}, []turn.Kind{turn.Detached, turn.Attached}},
		{"under one that was swept", func(st *harness) { st.mustApply(0, Exit{incA}); st.tick() }, nil, []turn.Kind{turn.Attached}},
	} {
		t.Run(c.name, func(t *testing.T) {
			st := newHarness(t)
			token := st.attach(a1, alice, nick("alice")).Token
			c.setup(st)
			if got := st.attach(b2, alice, nick("alice")).Token; got != token {
				t.Fatalf("she came back under token %d, had %d", got, token)
			}
			st.wantEvents(c.told...)
			got := st.wantNick("alice", lease.Held, alice)
			if want := append(c.stays, b2); len(got.Live) != len(want) || len(got.Sessions) != len(want) {
				t.Fatalf("sessions are %v, want %v", got.Sessions, want)
			}
			for _, s := range c.stays {
				st.mustApply(s.Incarnation, Post{Session: s, Token: token, Room: "#lobby", Text: "still here"})
			}
			st.mustApply(incB, Post{Session: b2, Token: token, Room: "#lobby", Text: "back"})
			st.tick() // cleaning up old sessions must not release the nickname
			st.wantNick("alice", lease.Held, alice)
		})
	}
}

func TestFencingTokensIncrease(t *testing.T) {
	st := newHarness(t)
	var last id.Token
	for i, end := range []func(s id.Session){
		func(s id.Session) { st.mustApply(s.Incarnation, Release{Session: s}) },
		func(s id.Session) {
			st.mustApply(s.Incarnation, Detach{Session: s})
			// Let the grace period expire, so that the next user can claim the nickname.
			st.advanceTime(grace)
			st.renew(incA, incB)
			st.tick()
		},
		func(s id.Session) {
			st.reloadFromSnapshot()
			st.mustApply(s.Incarnation, Release{Session: s})
			st.reloadFromSnapshot()
		},
		func(s id.Session) { st.mustApply(s.Incarnation, Claim{s, nick("other")}) },
	} {
		who := []id.Identity{alice, bob}[i%2]
		s := sessionID(incA, uint64(i+1))
		token := st.attach(s, who, nick("n")).Token
		if token <= last {
			t.Fatalf("grant %d is under %d, the one before under %d", i, token, last)
		}
		last = max(token, st.s.Lease().Last())
		end(s)
		last = max(last, st.s.Lease().Last())
	}
}

func TestStaleFencingTokenIsRefused(t *testing.T) {
	a1 := sessionID(incA, 1)
	post := func(s id.Session, tok id.Token) Command {
		return Post{Session: s, Token: tok, Room: "#lobby", Text: "x"}
	}
	enter := func(s id.Session, tok id.Token) Command { return joinCommand(s, tok, "#r") }
	part := func(s id.Session, tok id.Token) Command { return Part{s, tok, "#lobby"} }
	for name, command := range map[string]func(id.Session, id.Token) Command{"post": post, "join": enter, "part": part} {
		t.Run(name, func(t *testing.T) {
			st := newHarness(t)
			token := st.attach(a1, alice, nick("alice")).Token
			st.wantRefused(incA, command(a1, token+1), Fenced)
			st.wantRefused(incA, command(a1, 0), Fenced)
			st.wantRefused(incB, command(a1, token), NoSession) // another incarnation's session
			st.wantRefused(incA, command(sessionID(incA, 2), token), NoSession)
			moved := st.mustApply(incA, Claim{a1, nick("al")}).Token
			st.wantRefused(incA, command(a1, token), Fenced) // the fencing token belongs to alice's previous nickname
			st.mustApply(incA, command(a1, moved))
			st.mustApply(incA, Detach{Session: a1})
			st.wantRefused(incA, command(a1, moved), NoSession)
			// The nickname passes to bob and back to alice. Her old token must stay invalid.
			st.advanceTime(grace)
			st.renew(incA, incB)
			st.tick()
			st.attach(sessionID(incB, 1), bob, nick("al"))
			st.mustApply(incB, Release{Session: sessionID(incB, 1)})
			again := st.attach(sessionID(incA, 3), alice, nick("al")).Token
			st.wantRefused(incA, command(sessionID(incA, 3), moved), Fenced)
			st.mustApply(incA, command(sessionID(incA, 3), again))
		})
	}
}

func TestEndedIncarnationIsRefused(t *testing.T) {
	for how, end := range map[string]func(*harness){
		"expired": func(st *harness) { st.advanceTime(ttl); st.renew(incB); st.tick() },
		"exited":  func(st *harness) { st.mustApply(0, Exit{incA}) },
		"replaced": func(st *harness) {
			st.mustApply(0, Register{Node: nodeA, Incarnation: 77, Replaces: incA, Version: Newest})
		},
		"removed": func(st *harness) { st.mustApply(incB, RemoveMember{nodeA}) },
	} {
		t.Run(how, func(t *testing.T) {
			st := newHarness(t)
			s := sessionID(incA, 1)
			token := st.attach(s, alice, nick("alice")).Token
			end(st)
			st.wantNick("alice", lease.Grace, alice)
			for _, swept := range []bool{false, true} {
				for _, c := range []Command{
					Attach{Session: sessionID(incA, 2), Identity: alice, Nick: nick("alice")}, Claim{s, nick("b")}, Release{Session: s}, Detach{Session: s},
					Post{Session: s, Token: token, Room: "#lobby", Text: "ghost"}, joinCommand(s, token, "#r"), Part{s, token, "#lobby"},
					SetSetting{setting.LimitNames, 3, alice}, AddOperator{alice, "x", ""}, RemoveOperator{alice},
					MakeToken{ID: "u", Role: 1, TTL: 1}, RevokeToken{"t"}, AddMember{"t", "n", "x", "y", ""},
					SetRole{nodeB, 2}, RemoveMember{nodeB}, Kick{sessionID(incB, 1), alice}, FreeNick{"alice", alice},
					KeepNick{s, token, true}, ReleaseUnusedNick{s, token, "alice"}, ReserveNick{nick("x"), alice, ""}, SetKept{"alice", true, ""},
					Renew{Incarnation: incA, Counter: 99}, Exit{incA},
				} {
					st.wantRefused(incA, c, Stale)
				}
				if !swept {
					st.tick()
				}
			}
			for _, late := range []Command{
				Register{Node: nodeA, Incarnation: incA, Version: Newest}, Register{Node: nodeA, Incarnation: incA, Replaces: incA, Version: Newest},
			} {
				if a := st.applyCommand(0, late); a.Code == OK || st.s.Lease().Live(incA) {
					t.Fatalf("it lives again: %+v was answered %d", late, a.Code)
				}
			}
		})
	}
}
