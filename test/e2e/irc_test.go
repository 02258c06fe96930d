package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// ircExample returns the first code block in docs/irc.md that is tagged with the given language.
func ircExample(t *testing.T, language string) string {
	t.Helper()
	_, block, found := strings.Cut(readRepoFile(t, "docs/irc.md"), "\n\n```"+language+"\n")
	if !found {
		t.Fatalf("the page has no example in %q", language)
	}
	block, _, _ = strings.Cut(block, "```")
	return block
}

// startIRCBridge runs the first command in docs/irc.md until the test ends, and returns the bridge's password. It
// substitutes only the nodes, the port and the password file.
func (d *demoCluster) startIRCBridge(t *testing.T, address string) string {
	t.Helper()
	file := filepath.Join(d.base, "irc-password")
	line := strings.Fields(strings.ReplaceAll(ircExample(t, "sh"), "-p 2222 alice@chat1,chat2,chat3", "alice@n1,n2,n3"))
	line[0] = program
	bridge := d.launch(t, append(line, "-F", d.path("ssh_config"), "--listen", address, "--password-file", file)...)
	t.Cleanup(func() {
		if err := interrupt(bridge); err != nil || bridge.ExitCode() != 0 {
			t.Errorf("moniker irc ends with %d, %v: %s", bridge.ExitCode(), err, &bridge.Err)
		}
	})
	rig.Eventually(t, waitTimeout, "moniker irc listens", func() bool { return bridge.Out.Has("Connect your IRC client to " + address) })
	password, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(password))
}

// ircSetupKeystrokes returns the setup commands that docs/irc.md gives for an IRC client, as keystrokes.
func (d *demoCluster) ircSetupKeystrokes(t *testing.T, client, address, password string) string {
	t.Helper()
	block := ircExample(t, client)
	if client == "weechat" && !strings.HasPrefix(run(t, d.env, "", "weechat", "--version").Want(t, exitOK).Out, "3.") {
		block = strings.NewReplacer("-nossl", "-notls", "_prio_high", "").Replace(block)
	}
	return strings.NewReplacer("6667", strings.TrimPrefix(address, "127.0.0.1:"), "PASSWORD", password, "\n", "\r").Replace(block)
}

// startIRCClient starts `moniker irc` for alice and a real IRC client, and types the documented setup commands.
func (d *demoCluster) startIRCClient(t *testing.T, prompt string, line ...string) *terminal {
	t.Helper()
	address := ports.FreeAddr(t)
	password := d.startIRCBridge(t, address)
	p := newTerminal(t, "alice", append(d.env, "LANG=C.UTF-8"), line...)
	p.waitFor(prompt, waitTimeout)
	p.typeKeys(d.ircSetupKeystrokes(t, line[0], address, password))
	return p
}

// The test follows the documented IRC setup twice. In the second run, the bridge already has a password and the
// client connects automatically with its saved settings.
func TestDocumentedIRCSetupWorksOnFirstAndSecondRun(t *testing.T) {
	for _, c := range []struct{ program, home, prompt, onEachConnection string }{
		{"weechat", "--dir", "WeeChat", "/allserv "},
		{"irssi", "--home", "(status)", "/foreach server "},
	} {
		t.Run(c.program, func(t *testing.T) {
			rig.RequireTools(t, c.program)
			d, address := startDemo(t), ports.FreeAddr(t)
			line := []string{c.program, c.home, t.TempDir()}
			if c.program == "weechat" { // By default, WeeChat asks for confirmation of a multi-line paste.
				line = append(line, "--run-command", "/set weechat.look.paste_max_lines -1")
			}
			bob := d.logIn(t, "bob", "n2")
			for _, round := range []string{"first", "second"} {
				t.Run(round, func(t *testing.T) {
					password := d.startIRCBridge(t, address)
					alice := newTerminal(t, "alice", append(d.env, "LANG=C.UTF-8"), line...)
					reachBob := func(text string) {
						rig.Eventually(t, waitTimeout, "bob gets "+text, func() bool {
							alice.sendLine("/msg #lobby " + text)
							return rig.WaitUntil(time.Second, func() bool { return bob.transcriptContains(text) })
						})
					}
					rig.Eventually(t, waitTimeout, "the client has started", func() bool { return alice.transcriptContains(c.prompt) })
					if round == "second" {
						reachBob("back again")
					}
					alice.typeKeys(d.ircSetupKeystrokes(t, c.program, address, password))
					reachBob(round + " hello")
					alice.sendLine(c.onEachConnection + "/msg #lobby " + round + " count")
					reachBob(round + " goodbye")
					alice.sendLine("/save")
					alice.sendLine("/quit")
					alice.waitForExit()
					if count := bob.countMessages("alice", round+" count"); count != 1 {
						t.Errorf("the client has %d connections:\n%s", count, bob.screenText())
					}
				})
			}
		})
	}
}

// Two users post alternately, one in WeeChat and one in `moniker chat`. Each node is killed while messages are in
// flight.
func TestIRCClientLosesNoMessagesWhileNodesAreKilled(t *testing.T) {
	const lines = 500 // messages per user
	rig.RequireTools(t, "weechat")
	d, home := startDemo(t), t.TempDir()
	d.mustAdmin(t, "setting", "set", "rate.lines", "60000")
	bob := newTerminal(t, "bob", d.env, program, "chat", "-F", d.path("ssh_config"), "bob@n2,n3,n1")
	bob.waitFor("#lobby bob>", waitTimeout)
	alice := d.startIRCClient(t, "WeeChat", "weechat", "--dir", home, "--no-script", "--run-command",
		"/set logger.file.flush_delay 0;/set weechat.look.paste_max_lines -1")
	alice.waitFor("2 nicks", waitTimeout)
	alice.sendLine("/buffer #lobby")
	logged := func(buffer string) string {
		text, _ := os.ReadFile(filepath.Join(home, "logs", "irc."+buffer+".weechatlog"))
		return string(text)
	}

	for i := range lines {
		hers, his := fmt.Sprintf("question %d.", i), fmt.Sprintf("answer %d.", i)
		alice.sendLine(hers)
		bob.sendLine(his)
		if node := nodeNames()[i/150%3]; i < 450 && i%150 == 50 {
			d.kill(t, node, syscall.SIGKILL)
		} else if i < 450 && i%150 == 100 {
			d.restartNode(t, node)
			d.awaitConvergence(t)
		}
		if !rig.WaitUntil(waitTimeout, func() bool { return bob.Out.Has(hers) && strings.Contains(logged("moniker.#lobby"), his) }) {
			t.Fatalf("line %d has not arrived:\n%s\n%s", i, alice.screenText(), bob.screenText())
		}
	}
	for _, c := range []struct{ text, pattern string }{
		{bob.transcript(), `alice  question (\d+)\.`},
		{logged("moniker.#lobby"), `bob\tanswer (\d+)\.`},
		{logged("moniker.#lobby"), `alice\tquestion (\d+)\.`},
	} {
		found := regexp.MustCompile(c.pattern).FindAllStringSubmatch(c.text, -1)
		for i, m := range found {
			if m[1] != fmt.Sprint(i) {
				t.Fatalf("%q is number %d", m[0], i)
			}
		}
		if len(found) != lines {
			t.Errorf("%d lines match %s", len(found), c.pattern)
		}
	}
	if server := logged("server.moniker"); strings.Count(server, "Welcome to moniker") != 1 {
		t.Errorf("weechat has not stayed connected:\n%s", server)
	}
}

func TestIrssiUserChatsWithTerminalUser(t *testing.T) {
	rig.RequireTools(t, "irssi")
	d := startDemo(t)
	d.runSSH(t, "alice", "alice", "n1", "/quit\n").Want(t, 0)
	bob := d.logIn(t, "bob", "n2")
	bob.sendLine("alice: written before her login")
	bob.waitForMessage("bob", "alice: written before her login", waitTimeout)
	alice := d.startIRCClient(t, "(status)", "irssi", "--home", t.TempDir())
	alice.waitFor("Act: 2", waitTimeout)
	alice.sendLine("/window 2")
	alice.waitFor("bob> alice: written before her login", waitTimeout)
	alice.sendLine("/me waves")
	bob.waitFor("alice waves", waitTimeout)
	alice.sendLine("/nick bob")
	alice.sendLine("/nick a|b")
	bob.waitFor("a.b", waitTimeout)
	alice.sendLine("/window 1")
	rig.Eventually(t, waitTimeout, "the refusal is shown", func() bool {
		return slices.ContainsFunc(alice.rows(), regexp.MustCompile(`bob .*(in use|belongs)`).MatchString)
	})
}

func TestClosingIRCWindowDoesNotDestroyRoom(t *testing.T) {
	for _, c := range []struct{ program, home, prompt, loggedIn, clears, closes, returns string }{
		{"weechat", "--dir", "WeeChat", "#lobby", "/buffer clear", "/close", "/buffer #notes"},
		{"irssi", "--home", "(status)", "Act: 2", "/clear", "/window close", "/window goto #notes"},
	} {
		t.Run(c.program, func(t *testing.T) {
			rig.RequireTools(t, c.program)
			d := startDemo(t)
			line := []string{c.program, c.home, t.TempDir()}
			if c.program == "weechat" { // By default, WeeChat asks for confirmation of a multi-line paste and shows a backlog in new windows.
				line = append(line, "--run-command", "/set weechat.look.paste_max_lines -1;/set logger.look.backlog 0")
			}
			alice := d.startIRCClient(t, c.prompt, line...)
			alice.waitFor(c.loggedIn, waitTimeout)
			alice.sendLine("/join #notes")
			alice.waitFor("#notes(+nt)", waitTimeout)
			alice.sendLine("precious")
			for _, line := range []string{c.closes, "/cycle", "/cycle", c.closes} {
				rig.Eventually(t, waitTimeout, "the window is empty", func() bool {
					alice.sendLine(c.clears)
					return rig.WaitUntil(time.Second, func() bool { return !alice.screenContains("still in") })
				})
				alice.sendLine(line)
				rig.Eventually(t, waitTimeout, "the question is shown after "+line, func() bool {
					alice.sendLine(c.returns)
					return rig.WaitUntil(time.Second, func() bool { return alice.screenContains("still in") })
				})
			}
			alice.sendLine("/quote MONIKER #notes history")
			alice.waitFor("precious", waitTimeout)
		})
	}
}
