package mention_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/setting"
	"moniker/sshfront/terminal/line"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// typeLines types the lines one by one. After each line it waits until all sessions have shown the result.
func typeLines(p *fronttest.User, lines ...string) {
	p.T.Helper()
	for _, l := range lines {
		p.Type(l + "\r")
		synctest.Wait()
	}
}

// captureOutput returns the output that the user receives while f runs.
func captureOutput(p *fronttest.User, f func()) string {
	synctest.Wait()
	p.Out.Clear()
	f()
	synctest.Wait()
	return p.Out.String()
}

// runNotifyTest runs f with two members of #ops. Alice is viewing #ops and bob is viewing the lobby.
func runNotifyTest(t *testing.T, f func(t *testing.T, w *fakecluster.Cluster, h *fronttest.Server, alice, bob *fronttest.User)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.RateBurst, 1000)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
		typeLines(alice, "/join #ops")
		typeLines(bob, "/join #ops", "/join #lobby")
		f(t, w, h, alice, bob)
	})
}

// checkOutput checks that got contains each wanted string. A string with a leading "!" must be absent instead.
func checkOutput(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if without, not := strings.CutPrefix(text, "!"); strings.Contains(got, without) == not {
			t.Errorf("want %q in %q", text, got)
		}
	}
}

// waitForAlertCooldown waits until the bell and desktop notifications can fire again.
func waitForAlertCooldown() { <-time.After(6 * time.Second) }

func TestNotifyLevelControlsUnreadCountAndBell(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, w *fakecluster.Cluster, h *fronttest.Server, alice, bob *fronttest.User) {
		other := fronttest.StartServer(t, w.N2, nil).LogIn("bob")
		other.WaitForText(" bob> ")
		typeLines(other, "/join #lobby")
		checkOutput(t, captureOutput(other, func() { typeLines(alice, "chatter", "bob: one") }), "#ops 2>", "bob: one", "\a")
		checkOutput(t, captureOutput(other, func() { typeLines(bob, "/notify #ops mentions") }), "#ops 1>")
		waitForAlertCooldown()
		checkOutput(t, captureOutput(other, func() { typeLines(alice, "chatter", "bob: two") }), "#ops 2>", "!#ops 3", "bob: two", "\a")
		typeLines(bob, "/notify #ops nothing", "/set bell on")
		waitForAlertCooldown()
		checkOutput(t, captureOutput(other, func() { typeLines(alice, "bob: three") }), "!#ops", "!\a")
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/notify") }), "all       #lobby\r\n", "nothing   #ops\r\n")
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/rooms") }), "in, /notify nothing")
		typeLines(bob, "/join #ops")
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "chatter", "bob: four") }), ">   alice  bob: four", "!\a")
		typeLines(bob, "/part #ops", "/join #ops", "/join #lobby")
		checkOutput(t, captureOutput(other, func() { typeLines(alice, "chatter") }), "#ops 1")
	})
}

func TestChangingKeywordsRecountsMentions(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, _ *fakecluster.Cluster, _ *fronttest.Server, alice, bob *fronttest.User) {
		typeLines(alice, "the deploy failed")
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/set keywords Deploy，故障") }), "#ops 1>")
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "redeployed", "又有故障了") }), "!redeployed", "又有故障了", "\a")
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/set keywords -") }), "#ops 3 ")
	})
}

func TestEditThatAddsMentionRingsBellOnce(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, _ *fakecluster.Cluster, _ *fronttest.Server, alice, bob *fronttest.User) {
		typeLines(bob, "/notify #ops mentions")
		typeLines(alice, "please look")
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "/edit bob: please look") }), "bob: please look (edited", "\a", "#ops 1>")
		waitForAlertCooldown()
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "/edit bob: please look now") }), "!\a")
	})
}

func TestRoomWideMentionAlertsOnlyConnectedMembers(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, w *fakecluster.Cluster, h *fronttest.Server, alice, bob *fronttest.User) {
		carol := h.LogInToLobby("carol")
		typeLines(carol, "/join #ops", "/join #lobby", "/quit")
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "`@here`", "over here", "@here lunch") }), "!`", "!over", "@here lunch", "\a", "#ops 3>")
		alice.AssertNotShown("nobody")
		carol = h.LogIn("carol")
		carol.WaitForText(" carol> ")
		typeLines(carol, "/join #ops")
		checkOutput(t, carol.WaitForText("10:30    alice  @here lunch"), "!>   alice", "!#ops 3>")

		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "@here again", "plain", "/edit @here look") }), "!@here")
		checkOutput(t, alice.Out.String(), "because it was used in #ops", "@here in an edit alerts nobody.")
		w.Set(setting.HereInterval, 0)
		w.Set(setting.HereMembers, 2)
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/join #ops", "@here me too") }), "more than 2 members")
		checkOutput(t, captureOutput(alice, func() { typeLines(alice, "/join #alone", "@here") }), "no other member of #alone is connected")
		w.Set(setting.Here, 0)
		checkOutput(t, captureOutput(alice, func() { typeLines(alice, "@here") }), "turned off")
	})
}

func TestUnreadRoomWideMentionSurvivesLogout(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, _ *fakecluster.Cluster, h *fronttest.Server, alice, bob *fronttest.User) {
		typeLines(alice, "not shown, so the rest stays unread", "@here lunch")
		typeLines(bob, "/quit")
		typeLines(alice, "/join #lobby", "@here too late")
		_, out, _ := h.Exec("bob", "mentions")
		checkOutput(t, out, "@here lunch", "!too late")
		h.LogIn("bob").WaitForText(">#ops alice  @here lunch")
	})
}

func TestUserIsAlertedByMentionFromTheirOwnScript(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("/set keywords backup\n")
		for _, text := range []string{"alice is fine", "backup: fine", "alice2: fine", "@here fine", "alice: failed", "@Alice broken", "alice：坏了"} {
			p.RunCommand("send spare " + text)
		}
		checkOutput(t, p.Out.String(), "!fine", "failed", "broken", "坏了", "\a", "#spare 3>")
		p.RunCommand("mentions").AssertNotShown("failed")
		p.PressKeys("/mentions\n")
		checkOutput(t, p.Text(), "!fine", "alice: failed", "broken", "坏了")
	})
}

func TestAtHereMentionIsNotBroadcastIfHereIsSomeonesNickname(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, _ *fakecluster.Cluster, h *fronttest.Server, alice, bob *fronttest.User) {
		here := h.LogInToLobby("here")
		typeLines(here, "/join #ops")
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "@here hello") }), "!hello")
		here.WaitForText(">   alice  @here hello")
	})
}

func parseDesktopNotifications(out string) (all []string) {
	for _, m := range regexp.MustCompile("\x1b]777;notify;moniker;([^\a]*)\a").FindAllStringSubmatch(out, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestNotificationsShowPrivateTextOnlyIfPreviewIsEnabled(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, _ *fakecluster.Cluster, _ *fronttest.Server, alice, bob *fronttest.User) {
		gets := func(typed string, want ...string) {
			t.Helper()
			if got := parseDesktopNotifications(captureOutput(bob, func() { typeLines(alice, strings.Split(typed, "|")...); waitForAlertCooldown(); waitForAlertCooldown() })); !slices.Equal(got, want) {
				t.Errorf("%s: %q, want %q", typed, got, want)
			}
		}
		gets("bob: it is off")
		typeLines(bob, "/set desktop on")
		gets("chatter|bob: one|bob: two|bob: three", "#ops alice: bob: one", "Also for you: 2 messages")
		gets("/msg bob secret", "alice has sent you a direct message.")
		gets("/private|bob: secret", "alice has mentioned you in a private room.")
		typeLines(bob, "/set preview on")
		gets("/msg bob secret", "[alice] secret")
		gets("bob: secret", "#ops alice: bob: secret")
		typeLines(bob, "/notify #ops nothing", "/join #ops")
		gets("bob: silent")
		if got := parseDesktopNotifications(captureOutput(bob, func() { typeLines(bob, "/notify test") })); len(got) != 1 || !strings.HasSuffix(got[0], "/set desktop on") {
			t.Errorf("the test sends %q", got)
		}
	})
}

func TestWindowTitleCountsUnseenMentions(t *testing.T) {
	runNotifyTest(t, func(t *testing.T, _ *fakecluster.Cluster, h *fronttest.Server, alice, bob *fronttest.User) {
		bob.AssertNotShown("\x1b]0;")
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/set title on", "/set desktop on") }), line.SaveTitle+"\x1b]0;moniker\a")
		pipe := h.LogInWithKey("bob", "bob", false)
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "chatter", "bob: elsewhere") }), "\x1b]0;(1) moniker\a", "!(2)")
		checkOutput(t, captureOutput(bob, func() { typeLines(alice, "/join #lobby", "bob: in view", "/msg bob hi") }), "\x1b]0;(3) moniker\a")
		checkOutput(t, captureOutput(bob, func() { bob.Type("\r") }), "\x1b]0;(2) moniker\a")
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/msg alice hi") }), "\x1b]0;(1) moniker\a")
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/join #ops") }), "\x1b]0;moniker\a")
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/set title off") }), line.RestoreTitle)
		checkOutput(t, captureOutput(bob, func() { typeLines(bob, "/set title on", "/quit") }), line.SaveTitle, line.RestoreTitle)
		checkOutput(t, pipe.WaitForText("bob: in view"), "!\x1b")
	})
}

func TestWindowTitleIsSavedAndRestoredOnceDespiteNodeSwitch(t *testing.T) {
	for _, end := range []string{"at a node", "without a node"} {
		t.Run(end, func(t *testing.T) {
			runNotifyTest(t, func(t *testing.T, w *fakecluster.Cluster, n1 *fronttest.Server, alice, _ *fronttest.User) {
				carol := fronttest.StartChatClient(t, "carol", n1, fronttest.StartServer(t, w.N2, nil))
				carol.WaitForText("#lobby carol> ")
				carol.Type("/set title on\r")
				carol.WaitForText(line.SaveTitle)
				typeLines(alice, "/msg carol one")
				carol.MakeNodeUnreachable("n1")
				carol.WaitForText("reconnected to n2")
				typeLines(alice, "/msg carol two")
				carol.WaitForText("(2) moniker")
				if end == "at a node" {
					carol.Type("/quit\r")
				} else {
					carol.MakeNodeUnreachable("n2")
					carol.WaitForText("Ctrl-C leaves")
					carol.Type("\x03")
				}
				carol.WaitExit()
				if out := carol.Out.String(); strings.Count(out, line.SaveTitle) != 1 || strings.Count(out, line.RestoreTitle) != 1 {
					t.Errorf("carol's output is %q, want the title saved once and restored once", out)
				}
			})
		})
	}
}

func TestMentionSearchStaysCorrectBeyondLookupLimit(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.RateBurst, 1_000)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToOps("alice"), h.LogInToOps("bob")
	bob.Type("/join dev\r")
	bob.WaitForText("#dev bob> ")
	alice.Type("first\rsee src/bob/main.go\r")
	bob.WaitForText(" #ops 2 ")
	h.LogIn("bob").WaitForText(" #ops 2 ")

	// Each of these messages requires 100 nickname lookups. After the lookup limit is reached, a nickname inside a
	// file path must still not count as a mention, and a real mention must still be detected.
	alice.Type(strings.Repeat(strings.Repeat("bob/", 99)+"x\r", 11))
	bob.WaitForText(" #ops 13 ")
	h.LogIn("bob").WaitForText(" #ops 13 ")
	alice.Type("bob: look\r")
	bob.WaitForText(" #ops 14> ")
	h.LogIn("bob").WaitForText(" #ops 14> ")
}
