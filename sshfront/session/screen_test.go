package session_test

import (
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

func TestScreenOfANewAndOfAReturningUser(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob, carol := one.Arrive("bob"), one.Arrive("carol")
	bob.Sees("#lobby bob> ")
	carol.Sees("#lobby carol> ")
	alice := one.Arrive("alice")
	alice.Shows(`
Welcome, alice. The name is yours while you are here and for 10 min after; it
stays yours longer if you /register. Times are UTC (/set tz). /help for more.
#lobby on n1. Here: alice, bob, carol.
#lobby alice>`)
	carol.Types("then I will sleep\r")
	alice.Sees("then I will sleep")
	alice.Types("hm")
	alice.Shows(`
Welcome, alice. The name is yours while you are here and for 10 min after; it
stays yours longer if you /register. Times are UTC (/set tz). /help for more.
#lobby on n1. Here: alice, bob, carol.
10:30    carol  then I will sleep
#lobby alice> hm`)
	w.Pass(id.Minute)
	alice.Types("\x15\x04")
	alice.Ends()
	w.Pass(2 * id.Minute)
	bob.Types("@alice the disk on n3 is at 80 %\r")
	bob.Sees("80 %\r\n")
	w.Pass(9 * id.Minute)
	carol.Types("morning. the backup finished at four, and the restore test is green on all three\r")
	carol.Sees("all three\r\n")
	carol.Types("/quit\r")
	carol.Ends()
	alice = two.Arrive("alice")
	alice.Shows(`
Welcome back, alice. #lobby on n2. Here: alice, bob.
10:30    carol  then I will sleep
-- 2 messages since you left at 10:31 ------------------------------------------
10:33>     bob  @alice the disk on n3 is at 80 %
10:42    carol  morning. the backup finished at four, and the restore test is
                green on all three
#lobby alice>`)
}

func TestScreenOfANameThatIsTaken(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	w.Pass(16 * id.Minute)
	mallory := h.Come("alice", "mallory", true)
	mallory.Sees("Another name")
	mallory.Types(":\r")
	mallory.Sees("cannot be")
	mallory.Types("mallory\r")
	mallory.Shows(`
alice belongs to another key, and its owner is here.
  its key    SHA256:WeXpogacdCqvmaxuNZFUpT1Te6ZU/j7aPAocB0T2i8o
  your key   SHA256:A16g1CV73CP/WZNmfbPLr1WND08i1wEWLHWtcnfachE
  since      10:30 UTC (16 min)
  until      10 min after its owner leaves, unless the owner returns
If alice is you, connect with that key: ssh -i KEYFILE ...
If alice is you, type the code that /key add shows on your other device.
Another name [alice2]: :
":" cannot be in a name. Use 1 to 24 letters or digits, and - _ . between them.
Another name [alice2]: mallory
Welcome, mallory. The name is yours while you are here and for 10 min after; it
stays yours longer if you /register. Times are UTC (/set tz). /help for more.
#lobby on n1. Here: alice, mallory.
#lobby mallory>`)
	mallory.Types("/help quit\r/quit\r")
	mallory.Sees("Bye. mallory stays yours for at least 10 min.\r\n")
	mallory.Ends()
	if s := mallory.Screen(); !strings.Contains(s, "\n#lobby mallory> /help quit\n/quit   leave") {
		t.Errorf("the screen is\n%s", s)
	}
	if s := mallory.Out.String(); !strings.HasSuffix(s, "\x1b[?2004l") {
		t.Errorf("the end is %q", s[max(0, len(s)-20):])
	}
}

func TestUserWithAllTheirNamesIsOfferedOneOfThem(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitNames, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	again := h.Come("alicia", "alice", true)
	again.Sees("You have 1 name already")
	again.Sees("Another name [alice]: ")
	again.Types("\r")
	again.Sees("Welcome back, alice.")
}
