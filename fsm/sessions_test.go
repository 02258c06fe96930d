package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"testing"
)

func TestReleaseOfLastSessionFreesNick(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	st.attach(a, alice, nick("alice"))
	st.attach(b, alice, nick("alice"))
	st.mustApply(incA, Release{Session: a})
	st.wantEvents(turn.Detached)
	if got := st.wantNick("alice", lease.Held, alice); len(got.Live) != 1 || got.Live[0] != b {
		t.Fatalf("left are %v", got.Live)
	}
	st.mustApply(incB, Release{Session: b})
	st.wantEvents(turn.Detached, turn.Freed)
	st.wantNick("alice", lease.Free, "")
	st.attach(sessionID(incA, 2), bob, nick("alice"))
}

func TestReleaseEndsSessionAfterRename(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		s := sessionID(incA, 1)
		st.attach(s, alice, nick("alice"))
		st.mustApply(incA, Claim{s, nick("al")})
		st.mustApply(incA, Release{Session: s}) // proposed before the rename took effect
		st.wantNick("al", lease.Free, "")
		st.wantVacated("alice", alice)
		st.wantRefused(incA, Release{Session: s}, NoSession)
		st.attach(sessionID(incA, 2), alice, nick("alice"))
		st.wantRefused(incB, Release{Session: sessionID(incA, 2)}, NoSession) // a session of another node
		st.wantRefused(incB, Detach{Session: sessionID(incA, 2)}, NoSession)
	})
}

// Sessions of an ended incarnation do not prevent the release of a nickname, whether or not a Tick has removed them.
func TestReleaseIgnoresSessionsOfEndedIncarnations(t *testing.T) {
	for _, swept := range []bool{false, true} {
		st := newHarness(t)
		st.attach(sessionID(incA, 1), alice, nick("alice"))
		st.attach(sessionID(incB, 1), alice, nick("alice"))
		st.mustApply(0, Exit{incA})
		if swept {
			st.tick()
		}
		st.mustApply(incB, Release{Session: sessionID(incB, 1)})
		st.wantNick("alice", lease.Free, "")
		st.tick()
		st.wantEvents()
		if _, n := st.s.Lease().Counts(); n > 0 {
			t.Fatalf("swept %v: %d sessions are left", swept, n)
		}
	}
}

func TestDetachStartsGracePeriod(t *testing.T) {
	for _, swept := range []bool{false, true} {
		st := newHarness(t)
		st.attach(sessionID(incA, 1), alice, nick("alice"))
		st.attach(sessionID(incB, 1), alice, nick("alice"))
		st.attach(sessionID(incB, 2), alice, nick("alice"))
		st.mustApply(incB, Detach{Session: sessionID(incB, 2)})
		st.wantEvents(turn.Detached)
		st.mustApply(0, Exit{incA})
		if swept {
			st.tick()
			st.wantEvents(turn.Detached)
		}
		st.advanceTime(id.Second)
		st.mustApply(incB, Detach{Session: sessionID(incB, 1)})
		if swept {
			st.wantEvents(turn.Detached, turn.Graced)
		} else {
			st.wantEvents(turn.Detached, turn.Detached, turn.Graced)
		}
		if got := st.wantNick("alice", lease.Grace, alice); got.Until != st.now.Add(grace) {
			t.Fatalf("swept %v: grace lasts until %d at %d", swept, got.Until, st.now)
		}
		st.tick()
		st.wantEvents()
	}
}

func TestDetachOfUnknownSessionChangesNothing(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.wantRefused(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("alice")}, Taken)
	st.wantRefused(incB, Detach{Session: sessionID(incB, 1)}, NoSession)
	st.wantRefused(incB, Detach{Session: sessionID(incB, 77)}, NoSession)
}

// The connection ends while its Attach or Claim is in flight. The subsequent Detach must leave no session, whatever
// the result of the earlier command.
func TestDetachAfterInFlightAttachLeavesNoSession(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		s := sessionID(incA, 1)
		attach := st.nextProposal(incA, Attach{Session: s, Identity: alice, Nick: nick("alice")})
		claim := st.nextProposal(incA, Claim{s, nick("al")})
		detach := st.nextProposal(incA, Detach{Session: s})
		st.applyEntry(detach) // arrives out of order, so it is not executed
		if st.last.Answers[0].Code != 0 {
			t.Fatalf("answered %+v", st.last.Answers[0])
		}
		st.applyEntry(attach, claim, detach)
		st.wantVacated("alice", alice)
		st.wantNick("al", lease.Grace, alice)
		st.applyEntry(attach, claim, detach) // sent again to a new leader
		st.wantEvents()
		if _, ok := st.s.Lease().Session(s); ok {
			t.Fatal("a ghost")
		}
	})
}

func TestKickStartsGracePeriod(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	st.attach(b, alice, nick("alice"))
	st.mustApply(incB, Kick{a, bob}) // a node can kick a session that is on another node
	st.wantEvents(turn.Detached)
	if e := st.last.Events[0]; e.Cause != turn.ByOperator || e.Session != a {
		t.Fatalf("told %+v", e)
	}
	st.wantNick("alice", lease.Held, alice)
	st.wantRefused(incA, Post{Session: a, Token: tok, Room: "#lobby", Text: "x"}, NoSession)
	st.mustApply(incA, Kick{b, ""})
	st.wantEvents(turn.Detached, turn.Graced)
	st.wantNick("alice", lease.Grace, alice)
	st.wantRefused(incA, Attach{Session: sessionID(incA, 2), Identity: bob, Nick: nick("alice")}, Taken)
	if got := st.attach(sessionID(incA, 3), alice, nick("alice")).Token; got != tok {
		t.Fatalf("she came back under token %s, had %s", got, tok)
	}
	st.wantRefused(incA, Kick{b, ""}, NotThere)
	st.wantRefused(incA, Kick{id.Session{Incarnation: 9, Number: 9}, ""}, NotThere)
}

// A session of an ended incarnation cannot be kicked.
func TestKickIgnoresEndedSessions(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.mustApply(0, Exit{incA})
	st.wantRefused(incB, Kick{sessionID(incA, 1), ""}, NotThere)
	st.tick()
	st.wantNick("alice", lease.Grace, alice)
}

// An exec command does not count as an interactive login. It does not change the data stored for the user's next
// login, and its events are marked so that readers can distinguish them.
func TestExecSessionDoesNotCountAsInteractiveLogin(t *testing.T) {
	st := newUpgradedHarness(t)
	inc := incA + 200
	s, script := sessionID(inc, 1), sessionID(inc, 2)
	st.attach(s, alice, nick("alice"))
	st.mustApply(inc, Detach{Session: s, How: SaidBye})
	before, _ := st.s.Users().Get(alice)
	st.advanceTime(id.Minute)
	st.mustApply(inc, Attach{Session: script, Identity: alice, Nick: nick("alice"), For: ForCommand})
	if e := st.last.Events[0]; e.Kind != turn.Attached || e.Cause != turn.ForCommand {
		t.Errorf("it is told as %+v", e)
	}
	st.mustApply(inc, Detach{Session: script, How: Finished})
	st.wantEvents(turn.Detached, turn.Graced)
	if e := st.last.Events[1]; e.Cause != turn.ForCommand {
		t.Errorf("its end is told as %+v", e)
	}
	after, _ := st.s.Users().Get(alice)
	if after.LastSeenWall != before.LastSeenWall || after.LastSeen <= before.LastSeen {
		t.Errorf("alice was %+v and is %+v", before, after)
	}
}
