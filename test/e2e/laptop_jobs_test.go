package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// jobTrial is a team's server, and the laptop on which its operator alice sets up jobs.
type jobTrial struct {
	*testing.T
	server *namedHost
	laptop *operatorLaptop
	node   string // the server's name on the card
}

func startJobTrial(t *testing.T) jobTrial {
	hosts := newNamedHosts(t, "chat1", "bastion", "laptop")
	j := jobTrial{T: t, server: hosts[0], laptop: newOperatorLaptop(hosts[2], hosts[1], hosts[0])}
	j.server.start("moniker serve --init --init-wait 0 --advertise-ssh chat1:2222", " is ready")
	j.server.addToTeam("alice", j.laptop.namedHost, operatorPublicKey)
	j.admin("operator add alice")
	c := j.server.printCard("moniker admin card")
	j.laptop.install(c)
	j.node = strings.TrimPrefix(c.chatCommand(t), "moniker chat ")
	j.run("ssh NODE join lobby", "").Want(t, exitOK)
	return j
}

func (j jobTrial) admin(command string) rig.Result {
	j.Helper()
	return j.server.run("moniker admin "+command, "").Want(j.T, exitOK)
}

// run runs a command on the laptop. NODE stands for the server's name.
func (j jobTrial) run(command, input string) rig.Result {
	return j.laptop.run(strings.ReplaceAll(command, "NODE", j.node), input)
}

// createKey creates the key NAME.key in alice's home directory.
func (j jobTrial) createKey(name string) { keygen(j.T, filepath.Join(j.laptop.home, name+".key")) }

func (j jobTrial) listKey(name string) { j.server.addToTeam(name, j.laptop.namedHost, name+".key.pub") }

func TestJobOnOperatorsLaptopNeverBecomesOperator(t *testing.T) {
	j := startJobTrial(t)
	j.createKey("job")
	j.listKey("job")
	j.run("ssh -i job.key job@NODE send --json lobby first", "").Want(t, exitOK, `"nick":"job"`)
	j.run("ssh -T -i job.key job@NODE", "second\n").Want(t, exitOK, "job  second")

	t.Log("The job is marked, and has lost its key.")
	j.admin("bot add job")
	const refusal = "job is a bot, but this is the key of alice"
	j.run("ssh -i missing.key job@NODE send lobby third", "").Want(t, exitRefused, refusal, "log in as alice@")
	j.run("ssh job@NODE mentions", "").Want(t, exitRefused, refusal)
	j.run("ssh -T job@NODE", "third\n").Want(t, exitRefused, refusal)
	j.run("ssh -tt job@NODE >&2", "third\n").Want(t, exitRefused, refusal)
	if history := j.run("ssh NODE history lobby", "").Want(t, exitOK, "second"); strings.Contains(history.Out, "third") {
		t.Errorf("a refused job has posted:\n%s", history.Out)
	}

	t.Log("alice's local user name is the job's nickname.")
	j.laptop.writeFile("passwd", "job:x:0:0::"+j.laptop.home+":/bin/sh\n")
	j.run("ssh NODE who", "").Want(t, exitRefused, refusal)
	j.run("ssh alice@NODE send --json lobby fourth", "").Want(t, exitOK, `"nick":"alice"`)
	j.run("ssh NODE admin backup > saved.backup", "").Want(t, exitOK)
	j.run("moniker restore --check saved.backup", "").Want(t, exitOK)
	j.laptop.openTerminal("ssh " + j.node)
	j.laptop.openTerminal("moniker chat " + j.node)
	j.run("moniker irc --stdio NODE", "NICK job\nUSER job 0 * :job\nPING end\n").Want(t, exitOK, " 001 alice ")
}

func TestBotOnOperatorsLaptopNeverBecomesOperator(t *testing.T) {
	j := startJobTrial(t)
	j.createKey("remind")
	j.laptop.installExampleBot("remind")
	const hello = `{"do":"hello","version":1}` + "\n"
	const refusal = "This is the key of alice, but the bot has asked for another nickname"
	j.run("ssh -i remind.key -s remind@NODE moniker-json >&2", hello).Want(t, exitRefused, `"error":"not allowed"`, refusal)
	bot := j.laptop.demo.launch(t, j.laptop.shellCommandLine("./remind -i remind.key remind@"+j.node)...)
	bot.Err.Await(t, refusal)
	j.run("moniker webhook -i .ssh/work remind@NODE --room lobby", "").Want(t, exitRefused, refusal)
	if bots := j.admin("bot list --json").Out; strings.Contains(bots, "alice") {
		t.Errorf("alice has the mark of a bot: %s", bots)
	}

	t.Log("The bot retries, and gets in as soon as its own key is listed.")
	j.listKey("remind")
	rig.Eventually(t, waitTimeout, "the bot offers its command", func() bool {
		return strings.Contains(j.admin("bot list --json").Out, `"nick":"remind"`)
	})
	j.run("ssh -i remind.key -s remind@NODE moniker-json", hello).Want(t, exitOK, `"nick":"remind"`)
}

// The server has no push, so the drill fails that test. TestDrillOfManualWithNtfy has the other outcomes.
func TestDrillOnOperatorsLaptopCallsOperator(t *testing.T) {
	rig.RequireTools(t, "jq")
	j := startJobTrial(t)
	j.run(mustFindInOutput(t, installSection(t, "Hold a drill"), "ssh-keygen [^`]+"), "").Want(t, exitOK)
	j.server.addToTeam("drill", j.laptop.namedHost, ".ssh/drill.pub")
	j.admin("bot add drill")
	j.laptop.writeFile("drill.sh", readRepoFile(t, "cmd/moniker/package/drill.sh"))

	drill := j.laptop.demo.launch(t, j.laptop.shellCommandLine("sh drill.sh "+j.node)...)
	rig.Eventually(t, waitTimeout, "the drill calls", func() bool {
		return strings.Contains(j.run("ssh NODE history --json lobby", "").Want(t, exitOK).Out, `"call":true`) || drill.Ended()
	})
	j.run("ssh NODE rollcall lobby >&2", "").Want(t, exitRefused, "0 of 1 have answered drill's call", "Missing: alice")
	j.run("ssh -T NODE", "here\n").Want(t, exitOK)
	drill.Out.Await(t, "1 of 1 have answered drill's call")
}
