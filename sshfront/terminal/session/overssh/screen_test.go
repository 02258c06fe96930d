package overssh

import (
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestWelcomeScreenGreetsNewAndReturningUsers(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob, carol := one.LogIn("bob"), one.LogIn("carol")
	bob.WaitForText("#lobby bob> ")
	carol.WaitForText("#lobby carol> ")
	alice := one.LogIn("alice")
	alice.WaitForScreen(`
Welcome, alice. /help lists the commands. Times are UTC (/set zone).
/register keeps your nickname, and lets you get DMs while offline.
#lobby on n1. Here: alice, bob, carol.
#lobby alice>`)
	carol.Type("then I will sleep\r")
	alice.WaitForText("then I will sleep")
	alice.Type("hm")
	alice.WaitForScreen(`
Welcome, alice. /help lists the commands. Times are UTC (/set zone).
/register keeps your nickname, and lets you get DMs while offline.
#lobby on n1. Here: alice, bob, carol.
10:30    carol  then I will sleep
#lobby alice> hm`)
	w.AdvanceAndRenew(id.Minute)
	alice.Type("\x15\x04")
	alice.WaitExit()
	w.AdvanceAndRenew(2 * id.Minute)
	bob.Type("@alice the disk on n3 is at 80 %\r")
	bob.WaitForText("80 %\r\n")
	w.AdvanceAndRenew(9 * id.Minute)
	carol.Type("morning. the backup finished at four, and the restore test is green on all three\r")
	carol.WaitForText("all three\r\n")
	carol.Type("/quit\r")
	carol.WaitExit()
	alice = two.LogIn("alice")
	alice.WaitForScreen(`
Welcome back, alice. #lobby on n2. Here: alice, bob.
10:30    carol  then I will sleep
-- 2 messages since you left at 10:31 ------------------------------------------
10:33>     bob  @alice the disk on n3 is at 80 %
10:42    carol  morning. the backup finished at four, and the restore test is
                green on all three
#lobby alice>`)
}

func TestLoginScreenExplainsNicknameConflict(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	w.AdvanceAndRenew(16 * id.Minute)
	mallory := h.LogInWithKey("alice", "mallory", true)
	mallory.WaitForText("Another nickname")
	mallory.Type(":\r")
	mallory.WaitForText("cannot be")
	mallory.Type("mallory\r")
	mallory.WaitForScreen(`
alice belongs to another key, and its owner is connected.
If alice is you, type /key add on your other device and enter the code here. Or
use that key: ssh -i KEYFILE ...
Another nickname [alice2]: :
":" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between
them.
Another nickname [alice2]: mallory
Welcome, mallory. /help lists the commands. Times are UTC (/set zone).
/register keeps your nickname, and lets you get DMs while offline.
#lobby on n1. Here: alice, mallory.
#lobby mallory>`)
	mallory.Type("/help quit\r/quit\r")
	mallory.WaitForText("Bye. mallory stays yours for at least 10 min.\r\n")
	mallory.WaitExit()
	if s := mallory.Screen(); !strings.Contains(s, "\n#lobby mallory> /help quit\n/quit   leave") {
		t.Errorf("the screen is\n%s", s)
	}
	if s := mallory.Out.String(); !strings.HasSuffix(s, "\x1b[?2004l") {
		t.Errorf("the end is %q", s[max(0, len(s)-20):])
	}
}

func TestUserAtNicknameLimitIsOfferedOwnedNickname(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitNames, 1)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	again := h.LogInWithKey("alicia", "alice", true)
	again.WaitForText("You have 1 nickname already")
	again.WaitForText("Another nickname [alice]: ")
	again.Type("\r")
	again.WaitForText("Welcome back, alice.")
}
