package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// createKey creates the key NAME.key in alice's home directory.
func (s serverWithLaptop) createKey(name string) {
	keygen(s.T, filepath.Join(s.laptop.home, name+".key"))
}

func (s serverWithLaptop) listKey(name string) {
	s.server.addToTeam(name, s.laptop.namedHost, name+".key.pub")
}

func TestJobOnOperatorsLaptopNeverBecomesOperator(t *testing.T) {
	s := startServerWithCard(t)
	s.createKey("job")
	s.listKey("job")
	s.laptop.run("ssh -i job.key job@moniker-chat1 send --json lobby first", "").Want(t, exitOK, `"nick":"job"`)
	s.laptop.run("ssh -T -i job.key job@moniker-chat1", "second\n").Want(t, exitOK, "job  second")

	t.Log("The job is marked, and has lost its key.")
	s.admin("bot add job")
	const refusal = "job is a bot, but this is the key of alice"
	s.laptop.run("ssh -i missing.key job@moniker-chat1 send lobby third", "").Want(t, exitRefused, refusal, "log in as alice@")
	s.laptop.run("ssh job@moniker-chat1 mentions", "").Want(t, exitRefused, refusal)
	s.laptop.run("ssh -T job@moniker-chat1", "third\n").Want(t, exitRefused, refusal)
	s.laptop.run("ssh -tt job@moniker-chat1 >&2", "third\n").Want(t, exitRefused, refusal)
	if history := s.laptop.run("ssh moniker-chat1 history lobby", "").Want(t, exitOK, "second"); strings.Contains(history.Out, "third") {
		t.Errorf("a refused job has posted:\n%s", history.Out)
	}

	t.Log("alice's local user name is the job's nickname.")
	s.laptop.writeFile("passwd", "job:x:0:0::"+s.laptop.home+":/bin/sh\n")
	s.laptop.run("ssh moniker-chat1 who", "").Want(t, exitRefused, refusal)
	s.laptop.run("ssh alice@moniker-chat1 send --json lobby fourth", "").Want(t, exitOK, `"nick":"alice"`)
	s.laptop.run("ssh moniker-chat1 admin backup > saved.backup", "").Want(t, exitOK)
	s.laptop.run("moniker restore --check saved.backup", "").Want(t, exitOK)
	s.laptop.openTerminal("ssh moniker-chat1")
	s.laptop.openTerminal("moniker chat moniker-chat1")
	s.laptop.run("moniker irc --stdio moniker-chat1", "NICK job\nUSER job 0 * :job\nPING end\n").Want(t, exitOK, " 001 alice ")
}

func TestJobOnOperatorsLaptopKeepsItsAccountAfterRename(t *testing.T) {
	s := startServerWithCard(t)
	s.createKey("job")
	s.listKey("job")
	s.admin("bot add job")
	s.server.run("sed -i 's/^job /deploy /' team", "").Want(t, exitOK)
	s.admin("team sync team --confirm deploy")
	s.laptop.run("ssh -i job.key job@moniker-chat1 send --json lobby hello", "").Want(t, exitOK, `"nick":"deploy"`)
}

func TestSeparateOperatorKeyLogsInUnderItsOwnNickname(t *testing.T) {
	s := startServerWithCard(t)
	s.createKey("ops")
	s.listKey("ops")
	s.admin("operator add ops")
	s.admin("operator remove alice")
	s.laptop.run("ssh -i ops.key ops@moniker-chat1 admin operator list", "").Want(t, exitOK, "ops")
}

func TestBotOnOperatorsLaptopNeverBecomesOperator(t *testing.T) {
	s := startServerWithCard(t)
	s.createKey("remind")
	s.laptop.installExampleBot("remind")
	const hello = `{"do":"hello","version":1}` + "\n"
	const refusal = "This is the key of alice, but the bot has asked for another nickname"
	s.laptop.run("ssh -i remind.key -s remind@moniker-chat1 moniker-json >&2", hello).Want(t, exitRefused, `"error":"not allowed"`, refusal)
	bot := s.laptop.demo.launch(t, s.laptop.shellCommandLine("./remind -i remind.key remind@moniker-chat1")...)
	bot.Err.Await(t, refusal)
	s.laptop.run("moniker webhook -i .ssh/work remind@moniker-chat1 --room lobby", "").Want(t, exitRefused, refusal)
	if bots := s.admin("bot list --json").Out; strings.Contains(bots, "alice") {
		t.Errorf("alice has the mark of a bot: %s", bots)
	}

	t.Log("The bot retries, and gets in as soon as its own key is listed.")
	s.listKey("remind")
	rig.Eventually(t, waitTimeout, "the bot offers its command", func() bool {
		return strings.Contains(s.admin("bot list --json").Out, `"nick":"remind"`)
	})
	s.laptop.run("ssh -i remind.key -s remind@moniker-chat1 moniker-json", hello).Want(t, exitOK, `"nick":"remind"`)
}

// The server has no push, so the drill fails that test. TestDrillOfManualWithNtfy has the other outcomes.
func TestDrillOnOperatorsLaptopCallsOperator(t *testing.T) {
	rig.RequireTools(t, "jq")
	s := startServerWithCard(t)
	s.laptop.run(mustFindInOutput(t, installSection(t, "Hold a drill"), "ssh-keygen [^`]+"), "").Want(t, exitOK)
	s.server.addToTeam("drill", s.laptop.namedHost, ".ssh/drill.pub")
	s.admin("bot add drill")
	s.laptop.writeFile("drill.sh", readRepoFile(t, "cmd/moniker/package/drill.sh"))

	drill := s.laptop.demo.launch(t, s.laptop.shellCommandLine("sh drill.sh moniker-chat1")...)
	rig.Eventually(t, waitTimeout, "the drill calls", func() bool {
		return strings.Contains(s.laptop.run("ssh moniker-chat1 history --json lobby", "").Want(t, exitOK).Out, `"call":true`) || drill.Ended()
	})
	s.laptop.run("ssh moniker-chat1 rollcall lobby >&2", "").Want(t, exitRefused, "0 of 1 have answered drill's call", "Missing: alice")
	s.laptop.run("ssh -T moniker-chat1", "here\n").Want(t, exitOK)
	drill.Out.Await(t, "1 of 1 have answered drill's call")
}
