package overssh

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// syncTerminal waits until a terminal has shown everything so far, by sending a message and waiting
// for it.
func syncTerminal(p *fronttest.User, text string) string {
	p.T.Helper()
	p.Type(text + "\r")
	return p.WaitForText("  " + text + "\r\n")
}

func TestSettingsReachTerminalsOnOtherNodes(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	here := one.LogIn("alice")
	here.WaitForText("Times are UTC (/set zone).")
	there := two.LogIn("alice")
	there.WaitForText("Welcome back, alice.")
	bob := one.LogInToLobby("bob")
	there.WaitForText("--  bob joined")
	here.Type("/set tz berlin\r")
	here.WaitForText("zone      Europe/Berlin  it is 11:30 there\r\n")
	bob.Type("a\r")
	here.WaitForText("11:30      bob  a\r\n")
	there.WaitForText("11:30      bob  a\r\n")
	there.Type("/set clock seconds\r")
	there.WaitForText("clock     seconds    each line begins")
	bob.Type("b\r")
	here.WaitForText("11:30:00      bob  b\r\n")
	there.WaitForText("11:30:00      bob  b\r\n")
	here.Type("/set clock off\r")
	here.WaitForText("clock     off")
	bob.Type("c\r")
	here.WaitForText("\x1b[J\r      bob  c\r\n")
	there.WaitForText("      bob  c\r\n")
	bob.WaitForText("10:30      bob  c\r\n") // Bob's settings are unaffected.
	there.Type("/set joins off\r")
	there.WaitForText("joins     off")
	two.LogInToLobby("carol")
	bob.WaitForText("--  carol joined")
	for _, p := range []*fronttest.User{here, there} {
		if s := syncTerminal(p, "over "+fmt.Sprint(p == here)); strings.Contains(s, "carol joined") {
			t.Errorf("told of carol in\n%s", s)
		}
	}
	there.Type("\x04")
	there.WaitExit()
	again := two.LogIn("alice")
	again.WaitForText("Welcome back, alice.")
	bob.Type("d\r")
	again.WaitForText("      bob  d\r\n")
	again.Type("/whois\r")
	again.WaitForText("n2 since 11:30 (0 s)")
}

func TestBellFollowsTheSetting(t *testing.T) {
	for bell, want := range map[string]int{"on": 1, "mentions": 0, "off": 0} {
		t.Run(bell, func(t *testing.T) {
			h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
			alice, bob := h.LogIn("alice"), h.LogIn("bob")
			alice.WaitForText("#lobby alice> ")
			bob.WaitForText("#lobby bob> ")
			alice.Type("/set bell " + bell + "\r")
			alice.WaitForText("bell      " + bell)
			syncTerminal(alice, "mine") // The user's own messages never ring.
			bob.Type("anybody there\r")
			alice.WaitForText("anybody there\r\n")
			if got := strings.Count(syncTerminal(alice, "over"), "\a"); got != want {
				t.Errorf("it rang %d times, want %d", got, want)
			}
		})
	}
}

func TestColourRequiresSettingAndTerminalSupport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		bob := h.LogIn("bob") // This terminal sets NO_COLOR.
		bob.WaitForText("#lobby bob> ")
		for i, c := range []struct {
			term, set string
			colour    bool
		}{{"xterm-256color", "on", true}, {"xterm-256color", "off", false}, {"dumb", "on", false}, {"", "on", false}} {
			bob.Type("/set colour " + c.set + "\r")
			syncTerminal(bob, fmt.Sprint("set ", i)) // Wait until the setting has been applied.
			p := h.NewSession(h.Dial("bob", "bob"))
			h.Must(p.Session.RequestPty(c.term, 24, 80, nil))
			h.Must(p.Session.Shell())
			p.WaitForText("bob> ")
			syncTerminal(p, "over")
			if got := strings.Contains(p.Out.String(), "\x1b[1m"); got != c.colour {
				t.Errorf("%q, set %s: colour %v in %q", c.term, c.set, got, p.Out.String())
			}
			p.Client.Close()
		}
	})
}

// The user's settings name a time zone that this node does not know and a theme from a later release.
func TestUnknownSettingsAreHarmless(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	var s fsm.SetOwn
	w.N1.View(func(st *fsm.State) {
		s.Session = st.Lease().SessionsOf(testkey.ID("alice"))[0]
		s.Token = st.Lease().Nick("alice").Token
	})
	s.Name, s.Value = profile.Zone, "Mars/Olympus"
	w.MustApply(w.N1.Inc, s)
	s.Name, s.Value = profile.Theme, "sepia"
	w.MustApply(w.N1.Inc, s)
	syncTerminal(alice, "still here")
	alice.WaitForText("10:30    alice  still here")
	alice.Type("/set\r")
	alice.WaitForText("zone      Mars/Olympus  it is an unknown time there")
}
