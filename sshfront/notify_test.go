package sshfront

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/line"
)

// enters types lines one after the other, and waits until all sessions have shown what follows from each.
func (p *testUser) enters(lines ...string) {
	p.t.Helper()
	for _, l := range lines {
		p.types(l + "\r")
		synctest.Wait()
	}
}

// since returns what the user is sent while f runs.
func (p *testUser) since(f func()) string {
	synctest.Wait()
	p.out.Clear()
	f()
	synctest.Wait()
	return p.out.String()
}

// notifyTest runs f with alice, who looks at #ops, and bob, who is in #ops and looks at the lobby.
func notifyTest(t *testing.T, f func(t *testing.T, w *world, h *testServer, alice, bob *testUser)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.set(setting.RateBurst, 1000)
		h := startServer(t, w.n1, nil)
		alice, bob := h.inLobby("alice"), h.inLobby("bob")
		alice.enters("/join #ops")
		bob.enters("/join #ops", "/join #lobby")
		f(t, w, h, alice, bob)
	})
}

func wantIn(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if without, not := strings.CutPrefix(text, "!"); strings.Contains(got, without) == not {
			t.Errorf("want %q in %q", text, got)
		}
	}
}

// later lets the pauses of the bell and of notifications end.
func later() { <-time.After(6 * time.Second) }

func TestLevelOfARoomDecidesWhatIsCountedAndRings(t *testing.T) {
	notifyTest(t, func(t *testing.T, w *world, h *testServer, alice, bob *testUser) {
		other := startServer(t, w.n2, nil).arrive("bob")
		other.sees(" bob> ")
		other.enters("/join #lobby")
		wantIn(t, other.since(func() { alice.enters("chatter", "bob: one") }), "#ops 2>", "bob: one", "\a")
		wantIn(t, other.since(func() { bob.enters("/notify #ops mentions") }), "#ops 1>")
		later()
		wantIn(t, other.since(func() { alice.enters("chatter", "bob: two") }), "#ops 2>", "!#ops 3", "bob: two", "\a")
		bob.enters("/notify #ops nothing", "/set bell on")
		later()
		wantIn(t, other.since(func() { alice.enters("bob: three") }), "!#ops", "!\a")
		wantIn(t, bob.since(func() { bob.enters("/notify") }), "all       #lobby\r\n", "nothing   #ops\r\n")
		wantIn(t, bob.since(func() { bob.enters("/rooms") }), "in, /notify nothing")
		bob.enters("/join #ops")
		wantIn(t, bob.since(func() { alice.enters("chatter", "bob: four") }), ">   alice  bob: four", "!\a")
		bob.enters("/part #ops", "/join #ops", "/join #lobby")
		wantIn(t, other.since(func() { alice.enters("chatter") }), "#ops 1")
	})
}

func TestKeywordsMentionAndAreCountedAgain(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *world, _ *testServer, alice, bob *testUser) {
		alice.enters("the deploy failed")
		wantIn(t, bob.since(func() { bob.enters("/set keywords Deploy，故障") }), "#ops 1>")
		wantIn(t, bob.since(func() { alice.enters("redeployed", "又有故障了") }), "!redeployed", "又有故障了", "\a")
		wantIn(t, bob.since(func() { bob.enters("/set keywords -") }), "#ops 3 ")
	})
}

func TestEditThatAddsAMentionRingsOnce(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *world, _ *testServer, alice, bob *testUser) {
		bob.enters("/notify #ops mentions")
		alice.enters("please look")
		wantIn(t, bob.since(func() { alice.enters("/edit bob: please look") }), "bob: please look (edited", "\a", "#ops 1>")
		later()
		wantIn(t, bob.since(func() { alice.enters("/edit bob: please look now") }), "!\a")
	})
}

func TestHereIsForMembersWhoAreConnected(t *testing.T) {
	notifyTest(t, func(t *testing.T, w *world, h *testServer, alice, bob *testUser) {
		carol := h.inLobby("carol")
		carol.enters("/join #ops", "/join #lobby", "/quit")
		wantIn(t, bob.since(func() { alice.enters("`@here`", "over here", "@here lunch") }), "!`", "!over", "@here lunch", "\a", "#ops 3>")
		alice.sawNot("nobody")
		carol = h.arrive("carol")
		carol.sees(" carol> ")
		carol.enters("/join #ops")
		wantIn(t, carol.sees("10:30    alice  @here lunch"), "!>   alice", "!#ops 3>")

		wantIn(t, bob.since(func() { alice.enters("@here again", "@all look", "plain", "/edit @here look") }), "!@here", "!@all")
		wantIn(t, alice.out.String(), "because it was used in #ops", "@all alerts nobody.", "@here in an edit alerts nobody.")
		w.set(setting.HereInterval, 0)
		w.set(setting.HereMembers, 2)
		wantIn(t, bob.since(func() { bob.enters("/join #ops", "@here me too") }), "more than 2 members")
		wantIn(t, alice.since(func() { alice.enters("/join #alone", "@here") }), "no other member of #alone is connected")
		w.set(setting.Here, 0)
		wantIn(t, alice.since(func() { alice.enters("@here") }), "turned off")
	})
}

func TestUserNamedHereIsMentionedAlone(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *world, h *testServer, alice, bob *testUser) {
		here := h.inLobby("here")
		here.enters("/join #ops")
		wantIn(t, bob.since(func() { alice.enters("@here hello") }), "!hello")
		here.sees(">   alice  @here hello")
	})
}

// hereIsLimited is a rule for every way in.
func hereIsLimited(s *scene) {
	s.operate(settingTo(setting.HereInterval, int64(id.Hour)))
	v := s.ready(s.way, "ops")
	v.do(canSay, "@here first")
	v.do(canSay, "@here second")
	v.shows("alerted nobody, because it was used")
	s.w.n1.View(func(st *fsm.State) {
		if last := st.History().Last("#ops", 2); !last[0].Here || last[1].Here {
			s.Errorf("%+v", last)
		}
	})
}

func notifications(out string) (all []string) {
	for _, m := range regexp.MustCompile("\x1b]777;notify;moniker;([^\a]*)\a").FindAllStringSubmatch(out, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestNotificationsHavePrivateTextOnlyOnRequest(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *world, _ *testServer, alice, bob *testUser) {
		gets := func(typed string, want ...string) {
			t.Helper()
			if got := notifications(bob.since(func() { alice.enters(strings.Split(typed, "|")...); later(); later() })); !slices.Equal(got, want) {
				t.Errorf("%s: %q, want %q", typed, got, want)
			}
		}
		gets("bob: it is off")
		bob.enters("/set desktop on")
		gets("chatter|bob: one|bob: two|bob: three", "#ops alice: bob: one", "Also for you: 2 messages")
		gets("/msg bob secret", "alice has written to you in private.")
		gets("/private|bob: secret", "alice has mentioned you in a private room.")
		bob.enters("/set preview on")
		gets("/msg bob secret", "[alice] secret")
		gets("bob: secret", "#ops alice: bob: secret")
		bob.enters("/notify #ops nothing", "/join #ops")
		gets("bob: silent")
		if got := notifications(bob.since(func() { bob.enters("/notify test") })); len(got) != 1 || !strings.HasSuffix(got[0], "/set desktop on") {
			t.Errorf("the test sends %q", got)
		}
	})
}

func TestTitleCountsUntilMessagesAreSeen(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *world, h *testServer, alice, bob *testUser) {
		bob.sawNot("\x1b]0;")
		wantIn(t, bob.since(func() { bob.enters("/set title on", "/set desktop on") }), line.SaveTitle+"\x1b]0;moniker\a")
		pipe := h.come("bob", "bob", false)
		wantIn(t, bob.since(func() { alice.enters("chatter", "bob: elsewhere") }), "\x1b]0;(1) moniker\a", "!(2)")
		wantIn(t, bob.since(func() { alice.enters("/join #lobby", "bob: in view", "/msg bob hi") }), "\x1b]0;(3) moniker\a")
		wantIn(t, bob.since(func() { bob.types("/") }), "\x1b]0;(1) moniker\a")
		wantIn(t, bob.since(func() { bob.enters("join #ops") }), "\x1b]0;moniker\a")
		wantIn(t, bob.since(func() { bob.enters("/set title off") }), line.RestoreTitle)
		wantIn(t, bob.since(func() { bob.enters("/set title on", "/quit") }), line.SaveTitle, line.RestoreTitle)
		wantIn(t, pipe.sees("bob: in view"), "!\x1b")
	})
}

func TestTitleIsSavedAndRestoredOnceAcrossNodes(t *testing.T) {
	for _, end := range []string{"at a node", "without a node"} {
		t.Run(end, func(t *testing.T) {
			notifyTest(t, func(t *testing.T, w *world, n1 *testServer, alice, _ *testUser) {
				carol := carry(t, "carol", n1, startServer(t, w.n2, nil))
				carol.sees("#lobby carol> ")
				carol.types("/set title on\r")
				carol.sees(line.SaveTitle)
				alice.enters("/msg carol one")
				carol.kill("n1")
				carol.sees("reconnected to n2")
				alice.enters("/msg carol two")
				carol.sees("(2) moniker")
				if end == "at a node" {
					carol.types("/quit\r")
				} else {
					carol.kill("n2")
					carol.sees("Ctrl-C leaves")
					carol.types("\x03")
				}
				carol.ends()
				if out := carol.out.String(); strings.Count(out, line.SaveTitle) != 1 || strings.Count(out, line.RestoreTitle) != 1 {
					t.Errorf("%q", out)
				}
			})
		})
	}
}
