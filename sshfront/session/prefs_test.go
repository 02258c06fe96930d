package session_test

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// knows waits until a terminal has shown everything so far, by sending a message and waiting
// for it.
func knows(p *fronttest.User, what string) string {
	p.T.Helper()
	p.Types(what + "\r")
	return p.Sees("  " + what + "\r\n")
}

func TestSettingsReachTerminalsOnOtherNodes(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	here := one.Arrive("alice")
	here.Sees("Times are UTC (/set tz). /help for more.")
	there := two.Arrive("alice")
	there.Sees("You also logged in on n1 at 10:30")
	bob := one.InLobby("bob")
	there.Sees("--  bob joined")
	here.Types("/set tz berlin\r")
	here.Sees("zone      Europe/Berlin  it is 11:30 there\r\n")
	bob.Types("a\r")
	here.Sees("11:30      bob  a\r\n")
	there.Sees("11:30      bob  a\r\n")
	there.Types("/set clock seconds\r")
	there.Sees("clock     seconds    each line begins")
	bob.Types("b\r")
	here.Sees("11:30:00      bob  b\r\n")
	there.Sees("11:30:00      bob  b\r\n")
	here.Types("/set clock off\r")
	here.Sees("clock     off")
	bob.Types("c\r")
	here.Sees("\x1b[J\r      bob  c\r\n")
	there.Sees("      bob  c\r\n")
	bob.Sees("10:30      bob  c\r\n") // his are as they were
	there.Types("/set joins off\r")
	there.Sees("joins     off")
	two.InLobby("carol")
	bob.Sees("--  carol joined")
	for _, p := range []*fronttest.User{here, there} {
		if s := knows(p, "over "+fmt.Sprint(p == here)); strings.Contains(s, "carol joined") {
			t.Errorf("told of carol in\n%s", s)
		}
	}
	there.Types("\x04")
	there.Ends()
	again := two.Arrive("alice")
	again.Sees("Welcome back, alice.")
	bob.Types("d\r")
	again.Sees("      bob  d\r\n")
	again.Types("/whois\r")
	again.Sees("n2 since 11:30 (0 s)")
}

func TestBellFollowsTheSetting(t *testing.T) {
	for bell, want := range map[string]int{"on": 1, "mentions": 0, "off": 0} {
		t.Run(bell, func(t *testing.T) {
			h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
			alice, bob := h.Arrive("alice"), h.Arrive("bob")
			alice.Sees("#lobby alice> ")
			bob.Sees("#lobby bob> ")
			alice.Types("/set bell " + bell + "\r")
			alice.Sees("bell      " + bell)
			knows(alice, "mine") // which never rings
			bob.Types("anybody there\r")
			alice.Sees("anybody there\r\n")
			if got := strings.Count(knows(alice, "over"), "\a"); got != want {
				t.Errorf("it rang %d times, want %d", got, want)
			}
		})
	}
}

func TestNoColourWhereTheTerminalHasNone(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.Arrive("bob") // with NO_COLOR
	bob.Sees("#lobby bob> ")
	for i, c := range []struct {
		term, set string
		colour    bool
	}{{"xterm-256color", "on", true}, {"xterm-256color", "off", false}, {"dumb", "on", false}, {"", "on", false}} {
		bob.Types("/set colour " + c.set + "\r")
		knows(bob, fmt.Sprint("set ", i)) // and so it is set
		p := h.Session(h.Dial("bob", "bob"))
		h.Must(p.Session.RequestPty(c.term, 24, 80, nil))
		h.Must(p.Session.Shell())
		p.Sees("bob> ")
		knows(p, "over")
		if got := strings.Contains(p.Out.String(), "\x1b[1m"); got != c.colour {
			t.Errorf("%q, set %s: colour %v in %q", c.term, c.set, got, p.Out.String())
		}
		p.Client.Close()
	}
}

// The zone is not known to this node, and the theme belongs to a later version.
func TestUnknownSettingsAreHarmless(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	var s fsm.SetOwn
	w.N1.View(func(st *fsm.State) {
		s.Session = st.Lease().Of(testkey.ID("alice"))[0]
		s.Token = st.Lease().Name("alice").Token
	})
	s.Name, s.Value = profile.Zone, "Mars/Olympus"
	w.OK(w.N1.Inc, s)
	s.Name, s.Value = profile.Theme, "sepia"
	w.OK(w.N1.Inc, s)
	knows(alice, "still here")
	alice.Sees("10:30    alice  still here")
	alice.Types("/set\r")
	alice.Sees("zone      Mars/Olympus  it is an unknown time there")
}
