package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// The leader is killed, and both other nodes have a bad token, so no phone rings. Five colleagues answer the call. The
// accounts of five others are active without them, and lena has never logged in.
func TestRollCallOnDayOfOutageWithNtfy(t *testing.T) {
	d := prepareOutageDay(t, "chat2", "chat3")
	d.installCard("laptop")
	d.typeLines("gina", "chat2", "/join #inc-db")
	for _, user := range []string{"alice", "kim"} { // kim's earlier activity in both rooms is no answer.
		d.typeLines(user, "chat2", "/join #inc-db", "all is well", "/join #lobby", "good night")
	}
	bob := d.openTerminal("moniker chat", "bob", "moniker-chat1")

	d.killLeader()
	bobsNode, otherNode := "chat2", "chat3"
	if bob.waitForMatch(0, `reconnected to chat\d`, waitTimeout) == "reconnected to chat3" {
		bobsNode, otherNode = otherNode, bobsNode
	}
	hugo := d.openTerminal("ssh", "hugo", onCard(otherNode))
	ines := d.startReconnectLoop("ines", bobsNode, otherNode)
	alice := d.openTerminal("ssh", "alice", onCard(otherNode))
	alice.sendLine("@all the database is down, go to #inc-db")
	alice.waitFor("Pushes to the ntfy server fail, so phones may stay silent. Phone them:", waitTimeout) // in the answer, or in the roll
	alice.waitFor("/rollcall #lobby shows who has answered.", waitTimeout)
	for _, unattended := range []*terminal{bob, hugo, ines} {
		unattended.waitFor("@all the database is down", waitTimeout)
	}
	d.checkNoPhoneRings()

	d.restartNode("chat1")
	seen := len(bob.transcript())
	stopNode(t, d.nodes[bobsNode], syscall.SIGKILL) // bob and ines log in again after the call.
	bob.waitForMatch(seen, `reconnected to chat\d`, waitTimeout)
	ines.waitForMatch(0, `(?s)#lobby on `+otherNode+`.*#lobby ines>`, waitTimeout)
	d.restartNode(bobsNode)
	d.runCommand("jon", "chat3", "send lobby the nightly build is green").Want(t, exitOK) // a cron job
	d.typeLines("alice", otherNode, "/msg kim are you awake?").Want(t, exitOK, "[to kim]")
	d.checkRollOnEveryNode(nil, strings.Fields("bob carol dave erin frank gina hugo ines jon kim lena"))

	d.typeLines("carol", "chat1", "/react alice eyes")
	d.typeLines("dave", "chat2", "on my way")
	d.answerFromIRC("erin", "looking")
	d.typeLines("frank", "chat3", "/join #inc-db")
	d.typeLines("gina", "chat1", "/join #inc-db", "the replica is fine")
	alice.waitForMessage("erin", "looking", waitTimeout)
	d.checkRollOnEveryNode(strings.Fields("carol dave erin frank gina"), strings.Fields("bob hugo ines jon kim lena"))
	alice.runStep(commandStep{"/rollcall", `(?s)5 of 11 have answered alice's call.*Missing: bob, hugo, ines, jon, kim, lena\.`})
}

// checkNoPhoneRings waits until ntfy has refused the leader's push, and checks that no phone got a message.
func (d outageDay) checkNoPhoneRings() {
	rig.Eventually(d.T, waitTimeout, "ntfy refuses the token of the new leader", func() bool {
		return slices.ContainsFunc(outageNodes, func(node string) bool { return d.nodes[node].Err.Has("HTTP 401") })
	})
	for user, phone := range d.phones {
		if phone.Has(`"message"`) {
			d.Errorf("the phone of %s has rung:\n%s", user, phone)
		}
	}
}

// startReconnectLoop runs ssh in a terminal, and logs in to the next node whenever the connection ends.
func (d outageDay) startReconnectLoop(user string, nodes ...string) *terminal {
	laptop := d.hosts["laptop"]
	laptop.writeFile("loop", "for node in "+strings.Join(nodes, " ")+"; do "+loginLine("ssh", user, onCard("$node"))+"; done")
	term := newTerminal(d.T, user, laptop.demo.env, laptop.shellCommandLine("sh loop")...)
	term.waitForPrompt("#lobby " + user + ">")
	return term
}

// answerFromIRC posts in #lobby with WeeChat, through the user's own bridge.
func (d outageDay) answerFromIRC(user, text string) {
	rig.RequireTools(d.T, "weechat")
	laptop := d.hosts["laptop"]
	laptop.start(loginLine("moniker irc --password-file irc-password", user, "moniker-chat1,moniker-chat2,moniker-chat3"), "Connect your IRC client")
	password := strings.TrimSpace(d.mustRun("laptop", "cat irc-password").Out)
	const weechat = "weechat --dir weechat --no-script --run-command '/set weechat.look.paste_max_lines -1'"
	client := newTerminal(d.T, user, append(laptop.demo.env, "LANG=C.UTF-8"), laptop.shellCommandLine(weechat)...)
	client.waitFor("WeeChat", waitTimeout)
	client.typeKeys(laptop.demo.ircSetupKeystrokes(d.T, "weechat", "127.0.0.1:6667", password))
	client.waitFor("#lobby", waitTimeout)
	client.sendLine("/msg -server moniker #lobby " + text)
}

// checkRollOnEveryNode checks alice's roll of #lobby in both forms of `ssh HOST rollcall`.
func (d outageDay) checkRollOnEveryNode(answered, missing []string) {
	d.Helper()
	for _, node := range outageNodes {
		d.runCommand("alice", node, "send inc-db who is there").Want(d.T, exitOK) // After a write, the node has applied all earlier entries.
		text := d.runCommand("alice", node, "rollcall lobby").Want(d.T, exitRefused).Out
		assertMatches(d.T, text, `\nMissing: `+strings.Join(missing, ", ")+`\.\n$`)
		r := d.runCommand("alice", node, "rollcall --json lobby").Want(d.T, exitRefused)
		var roll struct {
			Answered, Missing []string
			Incomplete        bool
		}
		err := json.Unmarshal([]byte(r.Out), &roll)
		if err != nil || roll.Incomplete || !slices.Equal(roll.Answered, answered) || !slices.Equal(roll.Missing, missing) {
			d.Errorf("%s: want the answers of %q, and %q missing: %s", node, answered, missing, r)
		}
	}
}
