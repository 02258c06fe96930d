package fsm

import (
	"fmt"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"testing"
)

func TestClaimIsAtomic(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		s := sessionID(incA, 1)
		old := st.attach(s, alice, nick("alice")).Token
		st.attach(sessionID(incB, 1), bob, nick("bob"))
		st.wantRefused(incA, Claim{s, nick("bob")}, Taken)
		st.wantRefused(incA, Claim{s, lease.Nick{Display: "x", Key: "x"}}, BadName)
		st.wantRefused(incB, Claim{s, nick("x")}, NoSession)
		st.wantNick("alice", lease.Held, alice)
		a := st.mustApply(incA, Claim{s, nick("al")})
		st.wantEvents(turn.Detached, st.vacatedEvent(), turn.Granted, turn.Renamed)
		if e := st.last.Events[3]; e.ID != a.Event || e.Old != "alice" || e.Nick != "al" || e.Token != a.Token || e.Session != s {
			t.Fatalf("it is told as %+v", e)
		}
		if a.Token <= old {
			t.Fatalf("granted under %d, after %d", a.Token, old)
		}
		st.wantVacated("alice", alice)
		if row, _ := st.s.Lease().Session(s); row.Nick != "al" || row.Since != st.now || row.Identity != alice {
			t.Fatalf("the session is %+v", row)
		}
		if p, _ := st.s.Users().Get(alice); p.Nick != "al" {
			t.Fatalf("she is remembered as %q", p.Nick)
		}
	})
}

func TestRenameAffectsOnlySessionThatRequestedIt(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		a, b := sessionID(incA, 1), sessionID(incB, 1)
		tok := st.attach(a, alice, nick("alice")).Token
		st.attach(b, alice, nick("alice"))
		moved := st.mustApply(incA, Claim{a, nick("al")}).Token
		st.wantEvents(turn.Detached, turn.Granted, turn.Renamed)
		st.wantNick("alice", lease.Held, alice)
		st.wantNick("al", lease.Held, alice)
		st.mustApply(incB, Post{Session: b, Token: tok, Room: "#lobby", Text: "x"})
		st.mustApply(incA, Post{Session: a, Token: moved, Room: "#lobby", Text: "x"})
		// alice switches back to a nickname that she still owns, so its fencing token is unchanged. The nickname that she
		// was using until now is released.
		if got := st.mustApply(incA, Claim{a, nick("alice")}).Token; got != tok {
			t.Fatalf("back under %d, want %d", got, tok)
		}
		st.wantEvents(turn.Detached, st.vacatedEvent(), turn.Attached, turn.Renamed)
		if got := st.mustApply(incA, Claim{a, nick("alice")}); got.Token != tok || len(st.last.Events) > 0 {
			t.Fatalf("onto the name she is on: %+v", got)
		}
	})
}

func TestOwnerCanClaimNickOrLookAlikeDuringGracePeriod(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		s := sessionID(incA, 1)
		away := st.attach(sessionID(incA, 2), alice, nickWithSkeletons("away", "s")).Token
		st.mustApply(incA, Detach{Session: sessionID(incA, 2)})
		st.attach(s, alice, nick("alice"))
		if got := st.mustApply(incA, Claim{s, nickWithSkeletons("away", "s")}).Token; got != away {
			t.Fatalf("under %d, want %d", got, away)
		}
		if got := st.mustApply(incA, Claim{s, nickWithSkeletons("аway", "s")}).Token; got <= away {
			t.Fatalf("a look-alike is a name of its own: under %d, after %d", got, away)
		}
		st.wantVacated("away", alice)
		st.advanceTime(grace)
		st.renew(incA)
		st.tick() // the earlier grace period was cancelled when the nickname was claimed again
		st.wantNick("аway", lease.Held, alice)
	})
}

func TestGracePeriodRestartsAfterReconnect(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.mustApply(incA, Detach{Session: sessionID(incA, 1)})
	st.advanceTime(grace - id.Second)
	st.renew(incA, incB)
	st.attach(sessionID(incA, 2), alice, nick("alice"))
	st.mustApply(incA, Detach{Session: sessionID(incA, 2)})
	st.advanceTime(id.Second)
	st.reloadFromSnapshot()
	st.tick()
	if got := st.wantNick("alice", lease.Grace, alice); got.Until != st.now.Add(grace-id.Second) {
		t.Fatalf("grace lasts until %d at %d", got.Until, st.now)
	}
}

// After the owner changes the case of a nickname, other users can claim look-alikes of the old spelling.
func TestChangingNickCaseFreesOldSkeletons(t *testing.T) {
	st := newHarness(t)
	iris := func(display, skeleton string) lease.Nick {
		return lease.Nick{Display: display, Key: "iris", Skeletons: [2]string{"iris", skeleton}}
	}
	st.attach(sessionID(incA, 1), alice, iris("Iris", "lris"))
	st.wantRefused(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("lris")}, Taken)
	st.mustApply(incA, Claim{sessionID(incA, 1), iris("iris", "iris")})
	st.attach(sessionID(incB, 1), bob, nick("lris"))
}

func TestClaimOfCurrentNickUpdatesDisplayForm(t *testing.T) {
	st := newHarness(t)
	a := st.mustApply(incA, Attach{Session: sessionID(incA, 1), Identity: alice, Nick: nick("alice")})
	respelled := lease.Nick{Display: "Alice", Key: "alice", Skeletons: [2]string{"a1ice", "alice"}}
	if c := st.mustApply(incA, Claim{sessionID(incA, 1), respelled}); c.Token != a.Token {
		t.Fatalf("written anew under token %d, had %d", c.Token, a.Token)
	}
	if got := st.s.Lease().Nick("alice"); got.Display != "Alice" || len(got.Live) != 1 {
		t.Fatalf("she is %+v", got)
	}
	if b := st.applyCommand(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("a1ice")}); b.Code != Taken {
		t.Fatalf("what her name looks like now was given to bob: %d", b.Code)
	}
}

func TestOperatorCanForceNickRelease(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	st.attach(b, alice, nick("alice"))
	st.mustApply(incB, FreeNick{"alice", bob})
	st.wantEvents(turn.Detached, turn.Detached, turn.Freed)
	for _, e := range st.last.Events {
		if e.Cause != turn.ByOperator || e.Token != tok || e.Identity != alice {
			t.Fatalf("told %+v", e)
		}
	}
	st.wantNick("alice", lease.Free, "")
	st.wantRefused(incA, Post{Session: a, Token: tok, Room: "#lobby", Text: "x"}, NoSession)
	if got := st.attach(sessionID(incA, 2), bob, nick("alice")).Token; got <= tok {
		t.Fatalf("the grant after it has token %s, the one before %s", got, tok)
	}
	st.wantRefused(incA, FreeNick{"nobody", ""}, NoSuchNick)
}

// FreeNick immediately releases a nickname that is in its grace period, or whose only sessions belong to an ended
// incarnation. If another user then claims the nickname, the later cleanup of the old sessions does not affect that
// user.
func TestOperatorCanReleaseNickWithoutLiveSession(t *testing.T) {
	for _, swept := range []bool{false, true} {
		st := newHarness(t)
		st.attach(sessionID(incA, 1), alice, nick("alice"))
		st.mustApply(0, Exit{incA})
		if swept {
			st.tick()
		}
		st.mustApply(incB, FreeNick{"alice", ""})
		st.wantNick("alice", lease.Free, "")
		st.attach(sessionID(incB, 1), bob, nick("alice"))
		st.advanceTime(id.Hour)
		st.tick()
		if got := st.s.Lease().Nick("alice"); got.Owner != bob {
			t.Fatalf("swept %v: %+v", swept, got)
		}
	}
}

const registrationTTL = 90 * id.Day

// A registered nickname is first held, then in its grace period, and then reserved for its owner. Claiming the
// reserved nickname grants a new fencing token. The reservation expires after registration.ttl without use.
func TestRegisteredNickIsReservedAfterGracePeriod(t *testing.T) {
	st := newHarness(t)
	s := sessionID(incA, 1)
	token := st.attach(s, alice, nick("alice")).Token
	st.mustApply(incA, KeepNick{s, token, true})
	st.wantEvents(turn.Registered)
	st.mustApply(incA, KeepNick{s, token, true})
	st.wantEvents()
	st.mustApply(incA, Detach{Session: s})
	st.wantNick("alice", lease.Grace, alice)
	st.advanceTime(grace)
	st.renew(incA, incB)
	st.tick()
	st.wantEvents(turn.Reserved)
	if e := st.last.Events[0]; e.Cause != turn.GraceOver {
		t.Fatalf("told %+v", e)
	}
	st.wantNick("alice", lease.Reserved, alice)
	st.wantRefused(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("alice")}, Taken)
	st.wantRefused(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nickWithSkeletons("a1ice", "alice")}, Taken)
	st.reloadFromSnapshot()
	back := st.attach(sessionID(incB, 2), alice, nick("alice")).Token
	st.wantEvents(turn.Granted)
	if e := st.last.Events[0]; back <= token || e.Cause != turn.WasReserved {
		t.Fatalf("she is back under %s after %s: %+v", back, token, e)
	}
	st.mustApply(incB, Release{Session: sessionID(incB, 2)}) // a released nickname becomes reserved immediately
	st.wantEvents(turn.Detached, turn.Reserved)
	if until := st.wantNick("alice", lease.Reserved, alice).Until; until != st.now.Add(registrationTTL) {
		t.Fatalf("reserved until %d, want %d", until, st.now.Add(registrationTTL))
	}
	st.advanceTime(registrationTTL - 1)
	st.renew(incA, incB)
	st.tick()
	st.wantNick("alice", lease.Reserved, alice)
	st.advanceTime(1)
	st.renew(incA, incB)
	st.tick()
	if e := st.last.Events[len(st.last.Events)-1]; e.Kind != turn.Freed || e.Cause != turn.Unused {
		t.Fatalf("told %+v", e)
	}
	st.wantNick("alice", lease.Free, "")
	st.attach(sessionID(incB, 3), bob, nick("alice"))
}

// Changing the registration.ttl setting does not change the expiry time of a nickname that is already reserved.
func TestRegistrationTTLIsNotRetroactive(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.RegistrationTTL, int64(2*id.Hour))
	s := sessionID(incA, 1)
	st.mustApply(incA, KeepNick{s, st.attach(s, alice, nick("alice")).Token, true})
	st.mustApply(incA, Release{Session: s})
	st.setSetting(setting.RegistrationTTL, int64(id.Hour))
	if until := st.wantNick("alice", lease.Reserved, alice).Until; until != st.now.Add(2*id.Hour) {
		t.Fatalf("until %d", until)
	}
}

func TestOwnerCanUnregisterNick(t *testing.T) {
	st := newHarness(t)
	s := sessionID(incA, 1)
	token := st.attach(s, alice, nick("alice")).Token
	st.mustApply(incA, KeepNick{s, token, true})
	st.wantRefused(incA, KeepNick{s, token + 1, false}, Fenced)
	st.wantRefused(incB, KeepNick{s, token, false}, NoSession)
	st.mustApply(incA, KeepNick{s, token, false})
	st.wantEvents(turn.NotRegistered)
	st.mustApply(incA, Release{Session: s})
	st.wantNick("alice", lease.Free, "")
}

func TestRenameLeavesRegisteredNickReserved(t *testing.T) {
	atNewestAndLevel1(t, func(t *testing.T, st *harness) {
		s := sessionID(incA, 1)
		st.mustApply(incA, KeepNick{s, st.attach(s, alice, nick("alice")).Token, true})
		st.mustApply(incA, Claim{s, nick("al")})
		if st.s.Level() > 1 {
			st.wantNick("alice", lease.Grace, alice)
			st.advanceTime(grace)
			st.renew(incA)
			st.tick()
		}
		st.wantNick("alice", lease.Reserved, alice)
		st.mustApply(incA, Claim{s, nick("alice")})
		st.wantNick("alice", lease.Held, alice)
		st.wantVacated("al", alice)
	})
}

// Reserved nicknames count towards the limits. Otherwise a user could collect any number of nicknames by alternating
// /register and /nick.
func TestReservedNicksCountTowardsLimits(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitNames, 2)
	s := sessionID(incA, 1)
	st.mustApply(incA, KeepNick{s, st.attach(s, alice, nick("a1")).Token, true})
	st.mustApply(incA, KeepNick{s, st.mustApply(incA, Claim{s, nick("a2")}).Token, true})
	st.wantLimitExceeded(incA, Claim{s, nick("a3")}, 2)
	st.mustApply(incA, Claim{s, nick("a1")}) // the limit does not apply, because alice already owns this nickname
	st.setSetting(setting.LimitAllNames, 10)
	for i := range 8 {
		st.attach(sessionID(incB, uint64(i+1)), id.Identity(fmt.Sprint("SHA256:", i)), nick(fmt.Sprint("n", i)))
	}
	st.setSetting(setting.LimitNames, 5)
	st.wantLimitExceeded(incA, Claim{s, nick("a3")}, 10)
}

func TestOwnerCanReleaseNickThatHasNoSession(t *testing.T) {
	st := newHarness(t)
	s, other := sessionID(incA, 1), sessionID(incB, 1)
	st.mustApply(incA, KeepNick{s, st.attach(s, alice, nick("alice")).Token, true})
	token := st.mustApply(incA, Claim{s, nick("al")}).Token
	st.attach(other, alice, nick("work"))
	bobToken := st.attach(sessionID(incB, 2), bob, nick("bob")).Token
	st.wantRefused(incA, ReleaseUnusedNick{s, token, "al"}, InUse)
	st.wantRefused(incA, ReleaseUnusedNick{s, token, "work"}, InUse)
	st.wantRefused(incA, ReleaseUnusedNick{s, token, "bob"}, NoSuchNick)
	st.wantRefused(incA, ReleaseUnusedNick{s, token, "nobody"}, NoSuchNick)
	st.wantRefused(incA, ReleaseUnusedNick{s, token + 9, "alice"}, Fenced)
	st.wantRefused(incB, ReleaseUnusedNick{sessionID(incB, 2), bobToken, "alice"}, NoSuchNick)
	st.mustApply(incA, ReleaseUnusedNick{s, token, "alice"}) // the nickname is reserved
	st.wantEvents(turn.Freed)
	st.wantNick("alice", lease.Free, "")
	st.mustApply(incB, Detach{Session: other})
	st.mustApply(incA, ReleaseUnusedNick{s, token, "work"}) // the nickname is in its grace period
	st.wantNick("work", lease.Free, "")
}

func TestOperatorCanReserveNick(t *testing.T) {
	st := newHarness(t)
	const carol = id.Identity("SHA256:carol")
	st.mustApply(incA, ReserveNick{nick("carol"), carol, alice}) // the owner was never online
	if e := st.last.Events[0]; e.Kind != turn.Reserved || e.By != alice || e.Identity != carol {
		t.Fatalf("told %+v", e)
	}
	st.wantNick("carol", lease.Reserved, carol)
	st.wantRefused(incA, Attach{Session: sessionID(incA, 1), Identity: bob, Nick: nick("carol")}, Taken)
	st.wantRefused(incA, ReserveNick{nick("carol"), bob, alice}, Taken)
	st.attach(sessionID(incA, 2), carol, nick("carol"))
	st.mustApply(incA, SetKept{"carol", false, alice})
	st.wantEvents(turn.NotRegistered)
	st.mustApply(incA, ReserveNick{nick("carol"), carol, alice}) // carol already owns the nickname, so this only registers it
	st.wantEvents(turn.Registered)
	st.mustApply(incA, Release{Session: sessionID(incA, 2)})
	st.mustApply(incA, SetKept{"carol", false, alice})
	st.wantEvents(turn.Freed)
	st.wantRefused(incA, SetKept{"carol", true, alice}, NoSuchNick)
	st.wantRefused(incA, ReserveNick{nick("x"), "", alice}, BadName)
	st.setSetting(setting.LimitNames, 1)
	st.mustApply(incA, ReserveNick{nick("x"), carol, alice})
	st.wantRefused(incA, ReserveNick{nick("y"), carol, alice}, TooMany)
}

// From level 2, a nickname enters a grace period after a rename or /quit. Nicknames in a grace period do not prevent
// their owner from claiming other nicknames. If a user has too many nicknames in a grace period, the oldest expires
// early.
func TestNickGetsGracePeriodAfterRenameOrQuit(t *testing.T) {
	st := newUpgradedHarness(t)
	incA, incB := incA+200, incB+200
	st.mustApply(incA, SetSetting{Name: setting.LimitNames, Value: 2})
	s := sessionID(incA, 1)
	st.attach(s, alice, nick("a0"))
	for _, to := range []string{"a1", "a2", "a3"} {
		st.advanceTime(id.Second)
		st.mustApply(incA, Claim{s, nick(to)})
	}
	for key, want := range map[string]lease.State{"a0": lease.Free, "a1": lease.Grace, "a2": lease.Grace, "a3": lease.Held} {
		if got := st.s.Lease().Nick(key); got.State != want {
			t.Errorf("%s is %d, want %d", key, got.State, want)
		}
	}
	st.wantRefused(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("a2")}, Taken)
	st.attach(sessionID(incA, 2), alice, nick("a4")) // alice now holds a3 and a4, which reaches her nickname limit
	st.wantRefused(incA, Attach{Session: sessionID(incA, 3), Identity: alice, Nick: nick("a5")}, TooMany)
	st.mustApply(incA, Detach{Session: sessionID(incA, 2), How: SaidBye})
	st.wantEvents(turn.Detached, turn.Graced)
	if got := st.s.Lease().Nick("a4"); got.State != lease.Grace {
		t.Errorf("after /quit: %+v", got)
	}
	st.mustApply(incA, Release{Session: s})
	if got := st.s.Lease().Nick("a3"); got.State != lease.Free {
		t.Errorf("after /release: %+v", got)
	}
}
