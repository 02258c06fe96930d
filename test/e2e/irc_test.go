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

	"moniker/test/ports"
	"moniker/test/rig"
)

// ircExample returns the first block of a language in docs/irc.md.
func ircExample(t *testing.T, language string) string {
	t.Helper()
	_, block, found := strings.Cut(readShipped(t, "docs/irc.md"), "\n\n```"+language+"\n")
	if !found {
		t.Fatalf("the page has no example in %q", language)
	}
	block, _, _ = strings.Cut(block, "```")
	return block
}

// ircBridge runs the first command of the manual until the test ends, and returns the password. Only the nodes, the
// port and the password's file differ.
func (d *demo) ircBridge(t *testing.T, address string) string {
	t.Helper()
	file := filepath.Join(d.base, "irc-password")
	line := strings.Fields(strings.ReplaceAll(ircExample(t, ""), "chat1,chat2,chat3", "n1,n2,n3"))
	line[0] = program
	bridge := d.launch(t, append(line, "-F", d.path("ssh_config"), "--listen", address, "--password-file", file)...)
	t.Cleanup(func() {
		if err := interrupt(bridge); err != nil || bridge.Exit() != 0 {
			t.Errorf("moniker irc ends with %d, %v: %s", bridge.Exit(), err, &bridge.Err)
		}
	})
	rig.Eventually(t, waitMax, "moniker irc listens", func() bool { return bridge.Out.Has("Connect your IRC client to " + address) })
	password, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(password))
}

// ircSetup returns the keys that type the manual's commands for an IRC client.
func (d *demo) ircSetup(t *testing.T, client, address, password string) string {
	t.Helper()
	block := ircExample(t, client)
	if client == "weechat" && !strings.HasPrefix(run(t, d.env, "", "weechat", "--version").Want(t, exitDone).Out, "3.") {
		block = strings.NewReplacer("-nossl", "-notls", "_prio_high", "").Replace(block)
	}
	return strings.NewReplacer("6667", strings.TrimPrefix(address, "127.0.0.1:"), "PASSWORD", password, "\n", "\r").Replace(block)
}

// ircClient starts moniker irc for alice and a real IRC client, and types the commands that the manual has for that.
func (d *demo) ircClient(t *testing.T, prompt string, line ...string) *terminal {
	t.Helper()
	address := ports.FreeAddr(t)
	password := d.ircBridge(t, address)
	p := newPerson(t, "alice", append(d.env, "LANG=C.UTF-8"), line...)
	p.waitFor(prompt, waitMax)
	p.press(d.ircSetup(t, line[0], address, password))
	return p
}

// The second time, the bridge has its password, and the client has connected by itself with its saved settings.
func TestFirstIRCExamplesWorkTwice(t *testing.T) {
	for _, c := range []struct{ program, home, prompt, onEachConnection string }{
		{"weechat", "--dir", "WeeChat", "/allserv "},
		{"irssi", "--home", "(status)", "/foreach server "},
	} {
		t.Run(c.program, func(t *testing.T) {
			rig.RequireTools(t, c.program)
			d, address := startDemo(t), ports.FreeAddr(t)
			line := []string{c.program, c.home, t.TempDir()}
			if c.program == "weechat" { // it asks before it takes lines that arrive together
				line = append(line, "--run-command", "/set weechat.look.paste_max_lines -1")
			}
			bob := d.person(t, "bob", "n2")
			for _, round := range []string{"first", "second"} {
				t.Run(round, func(t *testing.T) {
					password := d.ircBridge(t, address)
					alice := newPerson(t, "alice", append(d.env, "LANG=C.UTF-8"), line...)
					reachBob := func(text string) {
						rig.Eventually(t, waitMax, "bob gets "+text, func() bool {
							alice.say("/msg #lobby " + text)
							return rig.Holds(time.Second, func() bool { return bob.saw(text) })
						})
					}
					rig.Eventually(t, waitMax, "the client has started", func() bool { return alice.saw(c.prompt) })
					if round == "second" {
						reachBob("back again")
					}
					alice.press(d.ircSetup(t, c.program, address, password))
					reachBob(round + " hello")
					alice.say(c.onEachConnection + "/msg #lobby " + round + " count")
					reachBob(round + " goodbye")
					alice.say("/save")
					alice.say("/quit")
					alice.gone()
					if count := bob.said("alice", round+" count"); count != 1 {
						t.Errorf("the client has %d connections:\n%s", count, bob.text())
					}
				})
			}
		})
	}
}

// Two users take turns, one in weechat and one in moniker chat. Each node is killed while lines are in flight.
func TestIRCClientLosesNothingWhileNodesAreKilled(t *testing.T) {
	const lines = 500 // of each user
	rig.RequireTools(t, "weechat")
	d, home := startDemo(t), t.TempDir()
	d.change(t, "setting", "set", "rate.lines", "60000")
	bob := newPerson(t, "bob", d.env, program, "chat", "-F", d.path("ssh_config"), "bob@n2,n3,n1")
	bob.waitFor("#lobby bob>", waitMax)
	alice := d.ircClient(t, "WeeChat", "weechat", "--dir", home, "--no-script", "--run-command",
		"/set logger.file.flush_delay 0;/set weechat.look.paste_max_lines -1")
	alice.waitFor("2 nicks", waitMax)
	alice.say("/buffer #lobby")
	logged := func(buffer string) string {
		text, _ := os.ReadFile(filepath.Join(home, "logs", "irc."+buffer+".weechatlog"))
		return string(text)
	}

	for i := range lines {
		hers, his := fmt.Sprintf("question %d.", i), fmt.Sprintf("answer %d.", i)
		alice.say(hers)
		bob.say(his)
		if node := nodes()[i/150%3]; i < 450 && i%150 == 50 {
			d.kill(t, node, syscall.SIGKILL)
		} else if i < 450 && i%150 == 100 {
			d.serve(t, node)
			d.settled(t)
		}
		if !rig.Holds(waitMax, func() bool { return bob.Out.Has(hers) && strings.Contains(logged("moniker.#lobby"), his) }) {
			t.Fatalf("line %d has not arrived:\n%s\n%s", i, alice.text(), bob.text())
		}
	}
	for _, c := range []struct{ text, pattern string }{
		{bob.shown(), `alice  question (\d+)\.`},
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

func TestIrssiChatsWithATerminal(t *testing.T) {
	rig.RequireTools(t, "irssi")
	d := startDemo(t)
	d.pipe(t, "alice", "alice", "n1", "/quit\n").Want(t, 0)
	bob := d.person(t, "bob", "n2")
	bob.say("alice: written before her login")
	bob.hears("bob", "alice: written before her login", waitMax)
	alice := d.ircClient(t, "(status)", "irssi", "--home", t.TempDir())
	alice.waitFor("Act: 2", waitMax)
	alice.say("/window 2")
	alice.waitFor("bob> alice: written before her login", waitMax)
	alice.say("/me waves")
	bob.waitFor("alice waves", waitMax)
	alice.say("/nick bob")
	alice.say("/nick a|b")
	bob.waitFor("a.b", waitMax)
	alice.say("/window 1")
	rig.Eventually(t, waitMax, "the refusal is shown", func() bool {
		return slices.ContainsFunc(alice.rows(), regexp.MustCompile(`bob .*(in use|belongs)`).MatchString)
	})
}

func TestClosingAWindowOfAnIRCClientDestroysNoRoom(t *testing.T) {
	for _, c := range []struct{ program, home, prompt, loggedIn, clears, closes, returns string }{
		{"weechat", "--dir", "WeeChat", "#lobby", "/buffer clear", "/close", "/buffer #notes"},
		{"irssi", "--home", "(status)", "Act: 2", "/clear", "/window close", "/window goto #notes"},
	} {
		t.Run(c.program, func(t *testing.T) {
			rig.RequireTools(t, c.program)
			d := startDemo(t)
			line := []string{c.program, c.home, t.TempDir()}
			if c.program == "weechat" { // it asks before it takes lines that arrive together, and shows old lines in a new window
				line = append(line, "--run-command", "/set weechat.look.paste_max_lines -1;/set logger.look.backlog 0")
			}
			alice := d.ircClient(t, c.prompt, line...)
			alice.waitFor(c.loggedIn, waitMax)
			alice.say("/join #notes")
			alice.waitFor("#notes(+nt)", waitMax)
			alice.say("precious")
			for _, line := range []string{c.closes, "/cycle", "/cycle", c.closes} {
				rig.Eventually(t, waitMax, "the window is empty", func() bool {
					alice.say(c.clears)
					return rig.Holds(time.Second, func() bool { return !alice.sees("still in") })
				})
				alice.say(line)
				rig.Eventually(t, waitMax, "the question is shown after "+line, func() bool {
					alice.say(c.returns)
					return rig.Holds(time.Second, func() bool { return alice.sees("still in") })
				})
			}
			alice.say("/quote MONIKER #notes history")
			alice.waitFor("precious", waitMax)
		})
	}
}
