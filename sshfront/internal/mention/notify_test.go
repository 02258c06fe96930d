package mention_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/line"
)

// enters types lines one after the other, and waits until all sessions have shown what follows from each.
func enters(p *fronttest.User, lines ...string) {
	p.T.Helper()
	for _, l := range lines {
		p.Types(l + "\r")
		synctest.Wait()
	}
}

// since returns what the user is sent while f runs.
func since(p *fronttest.User, f func()) string {
	synctest.Wait()
	p.Out.Clear()
	f()
	synctest.Wait()
	return p.Out.String()
}

// notifyTest runs f with alice, who looks at #ops, and bob, who is in #ops and looks at the lobby.
func notifyTest(t *testing.T, f func(t *testing.T, w *fakecluster.World, h *fronttest.Server, alice, bob *fronttest.User)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.RateBurst, 1000)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob := h.InLobby("alice"), h.InLobby("bob")
		enters(alice, "/join #ops")
		enters(bob, "/join #ops", "/join #lobby")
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
	notifyTest(t, func(t *testing.T, w *fakecluster.World, h *fronttest.Server, alice, bob *fronttest.User) {
		other := fronttest.StartServer(t, w.N2, nil).Arrive("bob")
		other.Sees(" bob> ")
		enters(other, "/join #lobby")
		wantIn(t, since(other, func() { enters(alice, "chatter", "bob: one") }), "#ops 2>", "bob: one", "\a")
		wantIn(t, since(other, func() { enters(bob, "/notify #ops mentions") }), "#ops 1>")
		later()
		wantIn(t, since(other, func() { enters(alice, "chatter", "bob: two") }), "#ops 2>", "!#ops 3", "bob: two", "\a")
		enters(bob, "/notify #ops nothing", "/set bell on")
		later()
		wantIn(t, since(other, func() { enters(alice, "bob: three") }), "!#ops", "!\a")
		wantIn(t, since(bob, func() { enters(bob, "/notify") }), "all       #lobby\r\n", "nothing   #ops\r\n")
		wantIn(t, since(bob, func() { enters(bob, "/rooms") }), "in, /notify nothing")
		enters(bob, "/join #ops")
		wantIn(t, since(bob, func() { enters(alice, "chatter", "bob: four") }), ">   alice  bob: four", "!\a")
		enters(bob, "/part #ops", "/join #ops", "/join #lobby")
		wantIn(t, since(other, func() { enters(alice, "chatter") }), "#ops 1")
	})
}

func TestKeywordsMentionAndAreCountedAgain(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *fakecluster.World, _ *fronttest.Server, alice, bob *fronttest.User) {
		enters(alice, "the deploy failed")
		wantIn(t, since(bob, func() { enters(bob, "/set keywords Deploy，故障") }), "#ops 1>")
		wantIn(t, since(bob, func() { enters(alice, "redeployed", "又有故障了") }), "!redeployed", "又有故障了", "\a")
		wantIn(t, since(bob, func() { enters(bob, "/set keywords -") }), "#ops 3 ")
	})
}

func TestEditThatAddsAMentionRingsOnce(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *fakecluster.World, _ *fronttest.Server, alice, bob *fronttest.User) {
		enters(bob, "/notify #ops mentions")
		enters(alice, "please look")
		wantIn(t, since(bob, func() { enters(alice, "/edit bob: please look") }), "bob: please look (edited", "\a", "#ops 1>")
		later()
		wantIn(t, since(bob, func() { enters(alice, "/edit bob: please look now") }), "!\a")
	})
}

func TestHereIsForMembersWhoAreConnected(t *testing.T) {
	notifyTest(t, func(t *testing.T, w *fakecluster.World, h *fronttest.Server, alice, bob *fronttest.User) {
		carol := h.InLobby("carol")
		enters(carol, "/join #ops", "/join #lobby", "/quit")
		wantIn(t, since(bob, func() { enters(alice, "`@here`", "over here", "@here lunch") }), "!`", "!over", "@here lunch", "\a", "#ops 3>")
		alice.SawNot("nobody")
		carol = h.Arrive("carol")
		carol.Sees(" carol> ")
		enters(carol, "/join #ops")
		wantIn(t, carol.Sees("10:30    alice  @here lunch"), "!>   alice", "!#ops 3>")

		wantIn(t, since(bob, func() { enters(alice, "@here again", "@all look", "plain", "/edit @here look") }), "!@here", "!@all")
		wantIn(t, alice.Out.String(), "because it was used in #ops", "@all alerts nobody.", "@here in an edit alerts nobody.")
		w.Set(setting.HereInterval, 0)
		w.Set(setting.HereMembers, 2)
		wantIn(t, since(bob, func() { enters(bob, "/join #ops", "@here me too") }), "more than 2 members")
		wantIn(t, since(alice, func() { enters(alice, "/join #alone", "@here") }), "no other member of #alone is connected")
		w.Set(setting.Here, 0)
		wantIn(t, since(alice, func() { enters(alice, "@here") }), "turned off")
	})
}

func TestUnreadHereOutlastsTheConnection(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *fakecluster.World, h *fronttest.Server, alice, bob *fronttest.User) {
		enters(alice, "not shown, so the rest stays unread", "@here lunch")
		enters(bob, "/quit")
		enters(alice, "/join #lobby", "@here too late")
		_, out, _ := h.Runs("bob", "mentions")
		wantIn(t, out, "@here lunch", "!too late")
		h.Arrive("bob").Sees(">#ops alice  @here lunch")
	})
}

func TestScriptAlertsItsOwnUserByAddressingThem(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("/set keywords backup\n")
		for _, text := range []string{"alice is fine", "backup: fine", "alice2: fine", "@here fine", "alice: failed", "@Alice broken", "alice：坏了"} {
			p.Command("send spare " + text)
		}
		wantIn(t, p.Out.String(), "!fine", "failed", "broken", "坏了", "\a", "#spare 3>")
		p.Command("mentions").Hides("failed")
		p.Keys("/mentions\n")
		wantIn(t, p.Text(), "!fine", "alice: failed", "broken", "坏了")
	})
}

func TestUserNamedHereIsMentionedAlone(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *fakecluster.World, h *fronttest.Server, alice, bob *fronttest.User) {
		here := h.InLobby("here")
		enters(here, "/join #ops")
		wantIn(t, since(bob, func() { enters(alice, "@here hello") }), "!hello")
		here.Sees(">   alice  @here hello")
	})
}

func notifications(out string) (all []string) {
	for _, m := range regexp.MustCompile("\x1b]777;notify;moniker;([^\a]*)\a").FindAllStringSubmatch(out, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestNotificationsHavePrivateTextOnlyOnRequest(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *fakecluster.World, _ *fronttest.Server, alice, bob *fronttest.User) {
		gets := func(typed string, want ...string) {
			t.Helper()
			if got := notifications(since(bob, func() { enters(alice, strings.Split(typed, "|")...); later(); later() })); !slices.Equal(got, want) {
				t.Errorf("%s: %q, want %q", typed, got, want)
			}
		}
		gets("bob: it is off")
		enters(bob, "/set desktop on")
		gets("chatter|bob: one|bob: two|bob: three", "#ops alice: bob: one", "Also for you: 2 messages")
		gets("/msg bob secret", "alice has written to you in private.")
		gets("/private|bob: secret", "alice has mentioned you in a private room.")
		enters(bob, "/set preview on")
		gets("/msg bob secret", "[alice] secret")
		gets("bob: secret", "#ops alice: bob: secret")
		enters(bob, "/notify #ops nothing", "/join #ops")
		gets("bob: silent")
		if got := notifications(since(bob, func() { enters(bob, "/notify test") })); len(got) != 1 || !strings.HasSuffix(got[0], "/set desktop on") {
			t.Errorf("the test sends %q", got)
		}
	})
}

func TestTitleCountsUntilMessagesAreSeen(t *testing.T) {
	notifyTest(t, func(t *testing.T, _ *fakecluster.World, h *fronttest.Server, alice, bob *fronttest.User) {
		bob.SawNot("\x1b]0;")
		wantIn(t, since(bob, func() { enters(bob, "/set title on", "/set desktop on") }), line.SaveTitle+"\x1b]0;moniker\a")
		pipe := h.Come("bob", "bob", false)
		wantIn(t, since(bob, func() { enters(alice, "chatter", "bob: elsewhere") }), "\x1b]0;(1) moniker\a", "!(2)")
		wantIn(t, since(bob, func() { enters(alice, "/join #lobby", "bob: in view", "/msg bob hi") }), "\x1b]0;(3) moniker\a")
		wantIn(t, since(bob, func() { bob.Types("\r") }), "\x1b]0;(1) moniker\a")
		wantIn(t, since(bob, func() { enters(bob, "/join #ops") }), "\x1b]0;moniker\a")
		wantIn(t, since(bob, func() { enters(bob, "/set title off") }), line.RestoreTitle)
		wantIn(t, since(bob, func() { enters(bob, "/set title on", "/quit") }), line.SaveTitle, line.RestoreTitle)
		wantIn(t, pipe.Sees("bob: in view"), "!\x1b")
	})
}

func TestTitleIsSavedAndRestoredOnceAcrossNodes(t *testing.T) {
	for _, end := range []string{"at a node", "without a node"} {
		t.Run(end, func(t *testing.T) {
			notifyTest(t, func(t *testing.T, w *fakecluster.World, n1 *fronttest.Server, alice, _ *fronttest.User) {
				carol := fronttest.Carry(t, "carol", n1, fronttest.StartServer(t, w.N2, nil))
				carol.Sees("#lobby carol> ")
				carol.Types("/set title on\r")
				carol.Sees(line.SaveTitle)
				enters(alice, "/msg carol one")
				carol.Kill("n1")
				carol.Sees("reconnected to n2")
				enters(alice, "/msg carol two")
				carol.Sees("(2) moniker")
				if end == "at a node" {
					carol.Types("/quit\r")
				} else {
					carol.Kill("n2")
					carol.Sees("Ctrl-C leaves")
					carol.Types("\x03")
				}
				carol.Ends()
				if out := carol.Out.String(); strings.Count(out, line.SaveTitle) != 1 || strings.Count(out, line.RestoreTitle) != 1 {
					t.Errorf("%q", out)
				}
			})
		})
	}
}

func TestUnreadMessagesAreSearchedForMentionsWithinOneBound(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.RateBurst, 1_000)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InOps("alice"), h.InOps("bob")
	bob.Types("/join dev\r")
	bob.Sees("#dev bob> ")
	alice.Types("first\rsee src/bob/main.go\r")
	bob.Sees(" #ops 2 ")
	h.Arrive("bob").Sees(" #ops 2 ")

	// Each of these lists asks for 100 names. Past the bound a path is still no mention, and a mention still is one.
	alice.Types(strings.Repeat(strings.Repeat("bob/", 99)+"x\r", 11))
	bob.Sees(" #ops 13 ")
	h.Arrive("bob").Sees(" #ops 13 ")
	alice.Types("bob: look\r")
	bob.Sees(" #ops 14> ")
	h.Arrive("bob").Sees(" #ops 14> ")
}
