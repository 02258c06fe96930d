package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// clusterWithCard has three nodes, and an operator's laptop with their card. Neither the laptop nor the bastion has DNS.
type clusterWithCard struct {
	hosts  map[string]*namedHost
	nodes  map[string]*rig.Process
	laptop *operatorLaptop
	card   card
}

func startClusterWithCard(t *testing.T) clusterWithCard {
	t.Helper()
	c := clusterWithCard{hosts: map[string]*namedHost{}}
	for _, h := range newNamedHosts(t, "chat1", "chat2", "chat3", "bastion", "laptop") {
		c.hosts[h.name] = h
	}
	chat1 := c.hosts["chat1"]
	c.laptop = newOperatorLaptop(c.hosts["laptop"], c.hosts["bastion"], chat1, c.hosts["chat2"], c.hosts["chat3"])
	c.nodes = startNodesByManual(t, c.hosts)
	chat1.addToTeam("alice", c.laptop.namedHost, operatorPublicKey)
	chat1.run("moniker admin operator add alice", "").Want(t, exitOK)
	c.card = chat1.printCard("moniker admin card")
	c.laptop.install(c.card)
	for _, name := range []string{"laptop", "bastion"} {
		c.hosts[name].writeFile("hosts", "127.0.0.1 localhost\n")
	}
	return c
}

func TestCardChangesNothingForOtherHosts(t *testing.T) {
	s := startServerWithLaptop(t)
	chat1, laptop := s.server, s.laptop
	chat1.startSSHD(filepath.Join(laptop.home, operatorPublicKey))
	const printOptions = "sh -ec 'for host in chat1 prod bastion other; do ssh -G -T $host; done'"
	before := laptop.run(printOptions, "").Want(t, exitOK, "hostname 192.0.2.9").Out

	s.installCard()
	if after := laptop.run(printOptions, "").Want(t, exitOK).Out; after != before {
		t.Errorf("without the card, the options are\n%s\nWith it, they are\n%s", before, after)
	}
	laptop.run("ssh root@chat1", "echo MONIKER_SECRET=hunter2 > secret\n").Want(t, exitOK)
	chat1.run("cat secret", "").Want(t, exitOK, "hunter2")
	laptop.run("ssh moniker-chat1", "hello\n").Want(t, exitOK, "alice  hello")
	if history := laptop.run("ssh moniker-chat1 history lobby", "").Want(t, exitOK, "hello"); strings.Contains(history.Out, "hunter2") {
		t.Errorf("the script for the shell is in the chat: %s", history)
	}
}

func TestEachCommandOfCardLogsInThroughBastionOfManual(t *testing.T) {
	c := startClusterWithCard(t)
	hostLine := mustFindInOutput(t, readSection(t, "docs/connect.md", "Through a bastion"), `(?m)^Host .*`)
	config, _, _ := strings.Cut(string(c.card), "\n\n")
	c.laptop.writeFile(".ssh/config", config+"\n"+c.laptop.ownConfig(strings.Fields(hostLine)[1:]))
	for _, node := range outageNodes {
		command := mustFindInOutput(t, string(c.card), `(?m)^ssh .*`+node+`$`)
		c.laptop.run(command, "").Want(t, exitOK, "#lobby on "+node)
	}
	c.laptop.openTerminal(c.card.chatCommand(t)).quitAndAssertNoHostKeyNotice()

	printed := c.laptop.run(c.card.chatCommand(t)+" --print-config", "").Want(t, exitOK)
	c.laptop.writeFile("moniker.conf", printed.Out)
	c.laptop.run("ssh -F moniker.conf moniker-chat2", "").Want(t, exitOK, "#lobby on chat2")
}

// Each client knows only the node that loses power.
func TestClientsFindOtherNodesOfCardAndSSHGivesUp(t *testing.T) {
	rig.RequireTools(t, "curl")
	c := startClusterWithCard(t)
	laptop := c.laptop
	keygen(t, filepath.Join(laptop.home, "alerts.key"))
	c.hosts["chat1"].addToTeam("alerts", laptop.namedHost, "alerts.key.pub")
	laptop.start("moniker webhook -i alerts.key alerts@moniker-chat1 --room lobby --listen 127.0.0.1:8080 --secret-file secret", "Listening on")
	irc, toIRC := startPiped(t, rig.Command(laptop.demo.env, laptop.shellCommandLine("moniker irc --stdio alice@moniker-chat1")...))
	t.Cleanup(irc.Kill)
	fmt.Fprint(toIRC, "NICK alice\r\nUSER alice 0 * :alice\r\nJOIN #lobby\r\n")
	irc.Out.Await(t, " 366 ")
	chat := laptop.openTerminal("moniker chat moniker-chat1")
	plain := laptop.openTerminal("ssh moniker-chat1")

	c.hosts["chat1"].powerOff(c.nodes["chat1"])
	login := laptop.demo.launch(t, laptop.shellCommandLine("ssh moniker-chat1 who")...)
	rig.Eventually(t, waitTimeout, "the webhook posts", func() bool {
		return laptop.run(`curl -sf --json '{"text":"chat1 is down"}' "http://127.0.0.1:8080/$(cat secret)"`, "").Exit == exitOK
	})
	irc.Out.Await(t, "chat1 is down")
	chat.waitForMessage("alerts", "chat1 is down", waitTimeout)

	const sshFailed = 255
	if exit, ended := login.Wait(waitTimeout); !ended || exit != sshFailed {
		t.Errorf("a new login has ended: %t, with the status %d\n%s", ended, exit, &login.Err)
	}
	if exit := plain.waitForExit(); exit != sshFailed {
		t.Errorf("the open terminal has ended with the status %d:\n%s", exit, plain.screenText())
	}
}

// The test follows the steps for a stolen host key in SECURITY.md.
func TestNewCardReplacesStolenHostKey(t *testing.T) {
	s := startServerWithLaptop(t)
	laptop := s.laptop
	stolen := mustFindInOutput(t, string(s.installCard()), `ssh-ed25519 \S+`)
	s.admin("hostkey rotate")
	s.admin("hostkey rotate --finish --yes")
	laptop.run("ssh moniker-chat1 who", "").Want(t, 255, "Host key verification failed")

	s.installCard()
	laptop.run("ssh moniker-chat1 who", "").Want(t, exitOK)
	if known := laptop.run("cat .ssh/known_hosts*", "").Want(t, exitOK).Out; strings.Contains(known, stolen) {
		t.Errorf("the stolen key is still trusted:\n%s", known)
	}
}
