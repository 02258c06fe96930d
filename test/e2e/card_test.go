package e2e

import (
	"regexp"
	"strings"
	"testing"
)

// card is the output of `moniker admin card`, as a colleague gets it.
type card string

// missingAddressHint matches the advice for a name that the node cannot resolve for other machines.
var missingAddressHint = regexp.MustCompile(`its IP address in the line "(HostName \S+)"`)

// onCard returns the name that a card gives to a node's machine.
func onCard(machine string) string { return "moniker-" + machine }

// printCard prints the card on a node. A machine's own name is a loopback address there, so the operator writes the
// node's address as the command advises.
func (h *namedHost) printCard(command string) card {
	h.t.Helper()
	r := h.run(command, "").Want(h.t, exitOK)
	hints := missingAddressHint.FindAllStringSubmatch(r.Err, -1)
	if len(hints) != 1 || hints[0][1] != "HostName "+h.name || strings.Contains(r.Out, "127.0.1.1") {
		h.t.Fatalf("the card must lack only the address of %s: %s", h.name, r)
	}
	return card(strings.Replace(r.Out, hints[0][1]+"\n", "HostName "+h.machine.ip+"\n", 1))
}

// chatCommand returns the card's command line for `moniker chat`.
func (c card) chatCommand(t *testing.T) string {
	t.Helper()
	return mustFindInOutput(t, string(c), `(?m)^moniker chat .*`)
}

// forgetServers deletes the host's SSH configuration and known hosts. Clients then ask about each unknown key, and fail
// if they have no terminal.
func (h *namedHost) forgetServers() {
	h.t.Helper()
	h.run("rm -f .ssh/config .ssh/known_hosts*", "").Want(h.t, exitOK)
}

// paste appends each paragraph of a card to the file that its heading names. It suits a host that has no earlier card of
// the same chat.
func (h *namedHost) paste(c card) {
	h.t.Helper()
	for paragraph := range strings.SplitSeq(string(c), "\n\n") {
		heading, _, _ := strings.Cut(paragraph, "\n")
		if file := regexp.MustCompile(`~/[^\s,]+`).FindString(heading); file != "" {
			h.run("cat >> "+file, paragraph+"\n").Want(h.t, exitOK)
		}
	}
}

// The cards of both servers use one alias, and OpenSSH deletes the keys of an alias that a server does not announce.
func TestCardsOfTwoServersSurviveHostKeyRotation(t *testing.T) {
	hosts := newNamedHosts(t, "chat1", "spare", "laptop")
	chat1, spare, laptop := hosts[0], hosts[1], hosts[2]
	laptop.forgetServers()
	var cards []card
	for _, server := range []*namedHost{chat1, spare} {
		server.start("moniker serve --init --advertise-ssh "+server.name+":2222", " is ready")
		server.addToTeam("alice", laptop, defaultPublicKey)
		cards = append(cards, server.printCard("moniker admin card"))
	}
	laptop.writeFile("hosts", "127.0.0.1 localhost\n")
	for _, c := range cards {
		laptop.paste(c)
	}
	logInEverywhere := func() {
		t.Helper()
		for _, c := range cards {
			laptop.run(mustFindInOutput(t, string(c), `(?m)^ssh .*`), "hello\n").Want(t, exitOK, "alice  hello")
			term := newTerminal(t, "alice", laptop.demo.env, laptop.shellCommandLine(c.chatCommand(t))...)
			term.waitForPrompt("#lobby alice>")
			term.quitAndAssertNoHostKeyNotice()
		}
	}
	logInEverywhere()
	chat1.run("moniker admin hostkey rotate", "").Want(t, exitOK)
	logInEverywhere()
	chat1.run("moniker admin hostkey rotate --finish", "").Want(t, exitOK)
	logInEverywhere()

	chat1.run("moniker admin operator add alice", "").Want(t, exitOK)
	laptop.run("ssh moniker-chat1 admin card", "").Want(t, exitOK, "\nmoniker chat moniker-chat1\n")
}
