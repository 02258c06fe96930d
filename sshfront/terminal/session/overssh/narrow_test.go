package overssh

import (
	"strings"
	"testing"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// The most common commands run on terminals with 60 and 40 columns. No line may overflow, and tables must stay
// aligned.
func TestOutputFitsNarrowTerminals(t *testing.T) {
	for width, want := range map[int]string{60: `
Welcome, alice. /help lists the commands. Times are UTC
(/set zone).
/register keeps your nickname, and lets you get DMs while
offline.
#lobby on n1. Here: alice, bob.
#lobby alice> /whois bob
bob   connected
  here    n2 since 10:30 (0 s)
  rooms   #lobby
  key     SHA256:pOFYONeRL07H3T9tf0FhwK1slkJs5kvkcnOnf+vGgXA
  name    not registered, kept for 10 min after its owner
          leaves
#lobby alice> /who
NAME   CONNECTED  NODES  AWAY
alice        0 s  n1
bob          0 s  n2
#lobby alice> /cluster
n1  up, you are here, 1 user
n2  up, 1 user
no leader; 2 of 2 voters up, 2 needed
#lobby alice> /set theme
theme     auto       colours for the background that your
                     terminal reports`, 40: `
Welcome, alice. /help lists the
commands. Times are UTC (/set zone).
/register keeps your nickname, and lets
you get DMs while offline.
#lobby on n1. Here: alice, bob.
#lobby alice> /whois bob
bob   connected
  here    n2 since 10:30 (0 s)
  rooms   #lobby
  key     SHA256:pOFYONeRL07H3T9tf0FhwK1
slkJs5kvkcnOnf+vGgXA
  name    not registered, kept for
          10 min after its owner leaves
#lobby alice> /who
NAME   CONNECTED  NODES  AWAY
alice        0 s  n1
bob          0 s  n2
#lobby alice> /cluster
n1  up, you are here, 1 user
n2  up, 1 user
no leader; 2 of 2 voters up, 2 needed
#lobby alice> /set theme
theme     auto
  colours for the background that your
  terminal reports`} {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		fronttest.StartServer(t, w.N2, nil).LogIn("bob").WaitForText("#lobby bob> ")
		alice := h.OpenShell(h.Dial("alice", "alice"), true, width, fronttest.TallScreenRows)
		alice.Type("/whois bob\r/who\r/cluster\r/set theme\r/help\r/help who\r/set\r/rooms\r/names\r/key\r/history\r/quit\r")
		alice.WaitForText("Bye.")
		alice.WaitExit()
		got := alice.ScreenWithSize(width, fronttest.TallScreenRows)
		if !strings.HasPrefix(got, strings.TrimPrefix(want, "\n")+"\n") {
			t.Errorf("at %d:\n%s", width, got)
		}
		// Fingerprints are left for the terminal to wrap, so that they can be copied in one piece.
		got = strings.NewReplacer("\nslkJ", "slkJ", "\nAocB", "AocB").Replace(got)
		if wide := alice.ScreenWithSize(2*width, fronttest.TallScreenRows); wide != got {
			t.Errorf("at %d it runs over the edge:\n%s\non a wider one it is\n%s", width, got, wide)
		}
	}
}
