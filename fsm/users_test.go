package fsm

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/presence"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

func TestPreferencesAreSharedAcrossTerminals(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	st.attach(b, alice, nick("alice"))
	st.mustApply(incA, SetOwn{a, tok, profile.Bell, profile.Off})
	st.wantEvents(turn.ProfileChanged)
	if e := st.last.Events[0]; e.Identity != alice || e.Key != "bell" || e.Text != "off" {
		t.Fatalf("told %+v", e)
	}
	st.mustApply(incB, SetOwn{b, tok, profile.Bell, profile.Off}) // the preference already has this value
	st.wantEvents()
	st.mustApply(incB, SetOwn{b, tok, profile.Zone, "Europe/Berlin"})
	st.reloadFromSnapshot()
	row := st.s.Profiles().OfUser(alice)
	if row.Get(profile.Bell) != profile.Off || row.Get(profile.Zone) != "Europe/Berlin" || row.Get(profile.Joins) != profile.On {
		t.Fatalf("alice's preferences are %+v, want the bell off, Europe/Berlin and joins on", row)
	}
	st.mustApply(incB, SetOwn{b, tok, profile.Bell, ""})
	st.mustApply(incB, SetOwn{b, tok, profile.Zone, ""})
	if n := st.s.Profiles().Len(); n != 0 {
		t.Fatalf("she has nothing that is not as usual, and %d rows", n)
	}
}

func TestInvalidPreferenceIsRefused(t *testing.T) {
	st := newHarness(t)
	a := sessionID(incA, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	st.wantRefused(incA, SetOwn{a, tok, "volume", "11"}, BadValue)
	st.wantRefused(incA, SetOwn{a, tok, profile.Bell, "loud"}, BadValue)
	st.wantRefused(incA, SetOwn{a, tok, profile.Zone, "../../etc/passwd"}, BadValue)
	for name, limit := range map[profile.Name]int64{profile.Bio: 200, profile.Pronouns: 30, profile.Zone: 64} {
		got := st.wantRefused(incA, SetOwn{a, tok, name, strings.Repeat("x", int(limit)+1)}, TooLong)
		if got.Refusal == nil || got.Refusal.Limit != limit {
			t.Errorf("%s: the refusal is %+v, want limit %d", name, got.Refusal, limit)
		}
	}
	st.mustApply(incA, SetOwn{a, tok, profile.Bio, strings.Repeat("界", 200)})
}

// A partitioned node or an ended session cannot change preferences, ignore lists or the away status.
func TestPreferenceChangesRequireCurrentFencingToken(t *testing.T) {
	st := newHarness(t)
	a := sessionID(incA, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	bobToken := st.attach(sessionID(incB, 1), bob, nick("bob")).Token
	for _, c := range []func(id.Session, id.Token) Command{
		func(s id.Session, tok id.Token) Command { return SetOwn{s, tok, profile.Bell, profile.Off} },
		func(s id.Session, tok id.Token) Command { return SetIgnored{s, tok, "SHA256:carol", true} },
		func(s id.Session, tok id.Token) Command { return SetAway{s, tok, true, "lunch"} },
	} {
		st.wantRefused(incA, c(a, tok+100), Fenced)
		st.wantRefused(incA, c(a, bobToken), Fenced)
		st.wantRefused(incB, c(a, tok), NoSession) // the session belongs to another node
		st.wantRefused(incA, c(sessionID(incA, 9), tok), NoSession)
		st.mustApply(incA, c(a, tok))
	}
	st.mustApply(incA, Release{Session: a})
	st.wantRefused(incA, SetOwn{a, tok, profile.Bell, profile.On}, NoSession)
	st.wantRefused(incA, SetIdle{a, true, 0}, NoSession)
	if st.s.Profiles().OfUser(alice).Get(profile.Bell) != profile.Off {
		t.Fatal("she has left, and her profile with her")
	}
}

func TestIgnoreListEntrySurvivesRename(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	st.attach(b, bob, nick("bob"))
	st.mustApply(incA, SetIgnored{a, tok, bob, true})
	st.wantEvents(turn.IgnoresChanged)
	st.mustApply(incA, SetIgnored{a, tok, bob, true})
	st.wantEvents()
	st.mustApply(incB, Claim{b, nick("robert")})
	st.reloadFromSnapshot()
	if !st.s.Profiles().OfUser(alice).Ignoring(bob) || st.s.Profiles().OfUser(bob).Ignoring(alice) {
		t.Fatal("alice ignores bob, and he does not ignore her")
	}
	st.wantRefused(incA, SetIgnored{a, tok, alice, true}, BadName)
	st.wantRefused(incA, SetIgnored{a, tok, "", true}, BadName)
	st.wantRefused(incA, SetIgnored{a, tok, "x|y", true}, BadName)
	st.mustApply(incA, SetIgnored{a, tok, bob, false})
	st.wantEvents(turn.IgnoresChanged)
	st.mustApply(incA, SetIgnored{a, tok, bob, false})
	st.wantEvents()
	if st.s.Profiles().Len() != 0 {
		t.Fatalf("left is %+v", st.s.Profiles().Rows())
	}
}

func TestIgnoreListLimitIsEnforced(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitIgnored, 2)
	a := sessionID(incA, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	who := func(i int) id.Identity { return id.Identity(fmt.Sprint("SHA256:", i)) }
	st.mustApply(incA, SetIgnored{a, tok, who(1), true})
	st.mustApply(incA, SetIgnored{a, tok, who(2), true})
	st.wantLimitExceeded(incA, SetIgnored{a, tok, who(3), true}, 2)
	st.mustApply(incA, SetIgnored{a, tok, who(2), true}) // the limit does not apply, because this user is already on the ignore list
	st.mustApply(incA, SetIgnored{a, tok, who(1), false})
	st.mustApply(incA, SetIgnored{a, tok, who(3), true})
}

// The profile of an evicted user is removed. The user stays on other users' ignore lists.
func TestProfileIsEvictedWithItsUser(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitPeople, 10)
	who := func(i int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%02d", i)) }
	for i := range 10 {
		st.advanceTime(id.Second)
		st.renew(incA, incB)
		s := sessionID(incA, uint64(i+1))
		tok := st.attach(s, who(i), nick(fmt.Sprint("n", i))).Token
		st.mustApply(incA, SetOwn{s, tok, profile.Clock, profile.Seconds})
		st.mustApply(incA, SetIgnored{s, tok, who((i + 1) % 10), true})
	}
	st.mustApply(incA, Release{Session: sessionID(incA, 4)})
	st.attach(sessionID(incB, 1), bob, nick("bob"))
	if _, known := st.s.Users().Get(who(3)); known {
		t.Fatal("3 is remembered")
	}
	if r := st.s.Profiles().OfUser(who(3)); len(r.Values)+len(r.Ignores) > 0 || st.s.Profiles().Len() != 9 {
		t.Fatalf("forgotten, and still has %+v of %d", r, st.s.Profiles().Len())
	}
	if !st.s.Profiles().OfUser(who(2)).Ignoring(who(3)) {
		t.Fatal("3 is not ignored any more")
	}
}

// wantAway checks the start time and text of a user's away status. A zero time means that the user must not be away.
func (st *harness) wantAway(who id.Identity, since id.Time, text string) {
	st.t.Helper()
	a, ok := st.s.Away(who)
	if ok != (since > 0) || a.At != since || a.Text != text {
		st.t.Fatalf("%s is %+v, %v; want away since %d: %q", who, a, ok, since, text)
	}
}

func TestAwayStatusLastsUntilCleared(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	st.attach(b, alice, nick("alice"))
	st.advanceTime(id.Second)
	st.mustApply(incA, SetAway{a, tok, true, "lunch"})
	st.wantEvents(turn.PresenceChanged)
	since := st.now
	st.wantAway(alice, since, "lunch")
	st.advanceTime(id.Second)
	st.mustApply(incB, Post{Session: b, Token: tok, Room: "#lobby", Text: "one thing more"})
	st.wantEvents(turn.Said) // posting does not clear an explicit away status
	st.wantAway(alice, since, "lunch")
	st.reloadFromSnapshot()
	st.mustApply(incB, SetAway{b, tok, false, ""}) // alice clears the status from a terminal on another node
	st.wantEvents(turn.PresenceChanged)
	st.wantAway(alice, 0, "")
	st.mustApply(incB, SetAway{b, tok, false, ""})
	st.wantEvents()
	if got := st.wantRefused(incB, SetAway{b, tok, true, strings.Repeat("界", presence.MaxText+1)}, TooLong); got.Refusal.Limit != presence.MaxText {
		t.Fatalf("the refusal is %+v, want the limit %d", got.Refusal, presence.MaxText)
	}
	st.mustApply(incB, SetAway{b, tok, true, strings.Repeat("界", presence.MaxText)})
}

// The away status survives a lost connection. It is cleared when the nickname is released or its grace period ends.
func TestAwayStatusIsClearedWhenLastNickIsReleased(t *testing.T) {
	for what, leave := range map[string]func(st *harness, s id.Session){
		"/quit": func(st *harness, s id.Session) { st.mustApply(incA, Release{Session: s}) },
		"grace over": func(st *harness, s id.Session) {
			st.mustApply(incA, Detach{Session: s})
			st.advanceTime(grace)
			st.tick()
		},
		"an operator": func(st *harness, s id.Session) {
			st.mustApply(incB, FreeNick{"alice", bob})
		},
		"grace over, and reserved": func(st *harness, s id.Session) {
			st.mustApply(incA, KeepNick{s, st.s.Lease().Nick("alice").Token, true})
			st.mustApply(incA, Detach{Session: s})
			st.advanceTime(grace)
			st.tick()
		},
	} {
		t.Run(what, func(t *testing.T) {
			st := newHarness(t)
			st.setSetting(setting.LeaseTTL, int64(id.Minute)*10)
			st.renew(incA, incB)
			s := sessionID(incA, 1)
			tok := st.attach(s, alice, nick("alice")).Token
			st.advanceTime(id.Second)
			st.mustApply(incA, SetAway{s, tok, true, "lunch"})
			since := st.now
			st.mustApply(incA, Detach{Session: s})
			st.wantAway(alice, 0, "") // an offline user does not count as away
			st.attach(sessionID(incA, 2), alice, nick("alice"))
			st.wantAway(alice, since, "lunch")
			leave(st, sessionID(incA, 2))
			if marks, _ := st.s.Presence().Counts(); marks != 0 {
				t.Fatal("she is gone for good, and away")
			}
		})
	}
}

// Releasing one of two nicknames does not clear the away status.
func TestAwayStatusPersistsWhileAnyNickIsHeld(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incA, 2)
	tok := st.attach(a, alice, nick("alice")).Token
	st.attach(b, alice, nick("alicia"))
	st.advanceTime(id.Second)
	st.mustApply(incA, SetAway{a, tok, true, ""})
	st.mustApply(incA, Release{Session: b})
	st.mustApply(incA, Claim{a, nick("al")})
	st.wantAway(alice, st.now, "")
}

func TestUserIsAwayWhenAllSessionsAreIdle(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	tok := st.attach(a, alice, nick("alice")).Token
	st.attach(b, alice, nick("alice"))
	st.advanceTime(6 * id.Second)
	st.renew(incA, incB)
	st.mustApply(incA, SetIdle{a, true, 5 * id.Second})
	st.wantEvents(turn.PresenceChanged)
	st.wantAway(alice, 0, "") // alice is still active on her other terminal
	st.advanceTime(id.Second)
	st.mustApply(incB, SetIdle{b, true, 3 * id.Second})
	st.wantAway(alice, st.now.Add(-3*id.Second), "")
	st.mustApply(incB, SetIdle{b, true, 0}) // the session is already idle
	st.wantEvents()
	st.wantAway(alice, st.now.Add(-3*id.Second), "")
	st.reloadFromSnapshot()
	st.wantAway(alice, st.now.Add(-3*id.Second), "")
	st.mustApply(incA, Post{Session: a, Token: tok, Room: "#lobby", Text: "x"})
	st.wantEvents(turn.Said, turn.PresenceChanged)
	st.wantAway(alice, 0, "")
	st.mustApply(incA, Post{Session: a, Token: tok, Room: "#lobby", Text: "y"})
	st.wantEvents(turn.Said)
	st.mustApply(incB, SetIdle{b, false, 0})
	st.wantEvents(turn.PresenceChanged)
	st.mustApply(incB, SetIdle{b, false, 0})
	st.wantEvents()
}

// A session's idle status is removed when the session ends for any reason.
func TestIdleStatusIsClearedWhenSessionEnds(t *testing.T) {
	for what, end := range map[string]func(st *harness, s id.Session){
		"/quit":      func(st *harness, s id.Session) { st.mustApply(incA, Release{Session: s}) },
		"link ended": func(st *harness, s id.Session) { st.mustApply(incA, Detach{Session: s}) },
		"kicked":     func(st *harness, s id.Session) { st.mustApply(incB, Kick{s, bob}) },
		"node gone":  func(st *harness, s id.Session) { st.mustApply(0, Exit{incA}); st.tick() },
		"freed":      func(st *harness, s id.Session) { st.mustApply(incB, FreeNick{"alice", bob}) },
		"gave way": func(st *harness, s id.Session) {
			st.setSetting(setting.LimitSessions, 1)
			st.attach(sessionID(incB, 1), alice, nick("alice"))
		},
		"node gone, she is back": func(st *harness, s id.Session) {
			st.mustApply(0, Exit{incA})
			st.attach(sessionID(incB, 1), alice, nick("alice"))
		},
	} {
		t.Run(what, func(t *testing.T) {
			st := newHarness(t)
			s := sessionID(incA, 1)
			st.attach(s, alice, nick("alice"))
			st.advanceTime(id.Second)
			st.mustApply(incA, SetIdle{s, true, id.Second / 2})
			end(st, s)
			if _, idles := st.s.Presence().Counts(); idles != 0 {
				t.Fatal("the session is gone, and idle")
			}
			st.wantAway(alice, 0, "")
		})
	}
}
