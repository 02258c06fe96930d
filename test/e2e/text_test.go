package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/fakentfy"
	"moniker/test/support/rig"
)

// hardLines are texts that resemble markup, or that a way in or out might quote, escape or decode.
var hardLines = []string{
	`rm -rf *cache* **/tmp/** __init__.py ~~x~~`,
	`apt purge 'linux-image-*' 'linux-headers-*'`,
	`see [the runbook](https://example.org/a_b_c)`,
	`grep ':x:' root:x:0:0 job:up:sum ":smile:"`,
	`ping fe80::a:b:100:1 2001:db8:a:b:cd:100::1`,
	`copy \\nas\new\*.txt C:\temp\ \*a\* \_b\_`,
	"sort <in.txt >out.txt && echo `id` <b>$x</b>",
	`> - 1. # Größe 磁盘已满 naïve 🙂`,
	"[db3\r] backup FAILED",
}

// hardLinesAsRead returns the lines that a reader must get. A carriage return ends a line.
func hardLinesAsRead() []string { return splitRows(strings.Join(hardLines, "\n")) }

func splitRows(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' })
}

// TestEveryReaderGetsTextAsItWasSent sends hardLines to #ops by every way in, and reads them by every way out.
func TestEveryReaderGetsTextAsItWasSent(t *testing.T) {
	var pushes rig.Output
	ntfy := fakentfy.Start(fakentfy.Handler(func(_ context.Context, body []byte) {
		var push struct{ Topic, Message string }
		json.Unmarshal(body, &push)
		fmt.Fprintln(&pushes, push.Topic, push.Message)
	}))
	t.Cleanup(ntfy.Close)
	d := startDemo(t)
	d.env = append(d.env, "LANG=C.UTF-8")
	d.stop(t, syscall.SIGINT) // the demo passes no options to its nodes
	for _, name := range nodeNames() {
		d.node(name).Launch(t, "--push", ntfy.URL)
	}
	d.node("n1").AwaitReady(t)
	d.mustAdmin(t, "setting", "set", "rate.burst", "100")
	c := opsClients{t, d}

	readers, writers := c.startReaders(), c.writers()
	for _, w := range writers {
		c.join(w.nick)
		w.send(w.nick)
		var got []string
		arrived := func() bool {
			got = messageLines(c.run("reader", "", "history", "--json", "-n", "200", "ops"), w.nick)
			return len(got) > 0 && strings.HasSuffix(got[len(got)-1], "FAILED")
		}
		if !rig.WaitUntil(waitTimeout, arrived) || !slices.Equal(got, hardLinesAsRead()) {
			t.Errorf("%s has sent:\n%s", w.nick, strings.Join(got, "\n"))
		}
	}
	if t.Failed() {
		return
	}
	for _, r := range readers {
		t.Run(r.name, func(t *testing.T) { awaitHardLines(t, len(writers), r.rows) })
	}

	// Only a call is pushed at once, and a push has one line for a message. A TEXT has markup, and piped text has none.
	text := strings.Join(hardLines[:len(hardLines)-1], " ")
	for room, send := range map[string]func(){
		"argument": func() { c.run("caller", "", "send", "argument", "@all "+text) },
		"piped":    func() { c.run("caller", "@all "+text, "send", "piped") },
	} {
		c.run("caller", "/join #"+room+"\n")
		topic := findTopic(t, ntfy.URL, c.run(room+"-phone", "/register\n/join #"+room+"\n/set push text\n"))
		send()
		pushes.Await(t, topic)
		if want := topic + ".* " + regexp.QuoteMeta(text) + "\n"; !regexp.MustCompile(want).MatchString(pushes.String()) {
			t.Errorf("the push from #%s has another text:\n%s", room, &pushes)
		}
	}
}

// awaitHardLines waits until each of the hard lines ends the given number of rows. A time or a nickname may precede it.
func awaitHardLines(t *testing.T, copies int, read func() []string) {
	t.Helper()
	lines := hardLinesAsRead()
	var rows []string
	count := func(line string) (n int) {
		for _, row := range rows {
			if strings.HasSuffix(" "+row, " "+line) {
				n++
			}
		}
		return n
	}
	rig.WaitUntil(waitTimeout, func() bool {
		rows = read()
		return count(lines[len(lines)-1]) >= copies
	})
	for _, line := range lines {
		if n := count(line); n != copies {
			t.Errorf("%d of %d copies are intact: %s", n, copies, line)
		}
	}
	if t.Failed() {
		t.Logf("the reader has:\n%s", strings.Join(rows, "\n"))
	}
}

// messageLines returns the lines of the messages in a stream of JSON events. An empty nick selects all authors.
func messageLines(events, nick string) (lines []string) {
	for line := range strings.Lines(events) {
		var e struct{ Event, Nick, Text string }
		if json.Unmarshal([]byte(line), &e) == nil && e.Event == "message" && (nick == "" || e.Nick == nick) {
			lines = append(lines, strings.Split(e.Text, "\n")...)
		}
	}
	return lines
}

// opsClients starts clients of every kind in #ops. They are stopped when the test ends.
type opsClients struct {
	t *testing.T
	d *demoCluster
}

type opsWriter struct {
	nick string
	send func(nick string) // sends hardLines
}

func (c opsClients) writers() []opsWriter {
	typeLines := func(p *terminal) {
		p.sendLine("/join #ops") // Lines behind this switch are not held if they overtake the receipt for the first prompt.
		for _, line := range hardLines {
			p.sendLine(line)
		}
	}
	file := strings.Join(hardLines, "\n") + "\n"
	return []opsWriter{
		{"terminal", func(nick string) { typeLines(c.openTerminal(nick, c.ssh(nick))) }},
		{"chat-client", func(nick string) { typeLines(c.openTerminal(nick, c.moniker(nick, "chat"))) }},
		{"ssh-T", func(nick string) { c.run(nick, "/join #ops\n"+file) }},
		{"send-text", func(nick string) {
			for _, line := range hardLines {
				c.run(nick, "", "send", "ops", line)
			}
		}},
		{"send-pipe", func(nick string) { c.run(nick, file, "send", "ops") }},
		{"json-bot", func(nick string) {
			_, in := c.startBot(nick)
			for _, line := range hardLines {
				json.NewEncoder(in).Encode(map[string]string{"do": "say", "room": "#ops", "text": line})
			}
		}},
		{"irc-client", func(nick string) {
			_, in := c.startIRC(nick)
			for _, line := range hardLinesAsRead() { // IRC allows no carriage return within a line.
				fmt.Fprintf(in, "PRIVMSG #ops :%s\r\n", line)
			}
		}},
		{"alerts", func(string) {
			hook := startWebhook(c.t, c.d)
			for _, line := range hardLines {
				body, _ := json.Marshal(map[string]string{"text": line})
				if status := postJSON(hook.url, string(body)); status != http.StatusOK {
					c.t.Errorf("the webhook answers %d to %s", status, body)
				}
			}
		}},
	}
}

type opsReader struct {
	name string
	rows func() []string // returns all that the reader has got so far
}

func (c opsClients) startReaders() []opsReader {
	const nick = "reader"
	c.join(nick)
	command := func(words ...string) func() []string {
		return func() []string { return splitRows(c.run(nick, "", words...)) }
	}
	stream := func(out *rig.Output) func() []string {
		return func() []string { return splitRows(out.String()) }
	}
	pipe, toPipe := c.start(c.ssh(nick, "-T"))
	io.WriteString(toPipe, "/join #ops\n")
	pipe.Await(c.t, "#ops on ")
	tail, _ := c.start(append(c.ssh(nick), "tail", "-f", "-n", "200", "ops"))
	bot, _ := c.startBot(nick)
	irc, _ := c.startIRC(nick)
	return []opsReader{
		{"terminal", c.openTerminal(nick, c.ssh(nick)).rows},
		{"moniker chat", c.openTerminal(nick, c.moniker(nick, "chat")).rows},
		{"ssh -T", stream(pipe)},
		{"tail -f", stream(tail)},
		{"bot", func() []string { return messageLines(bot.String(), "") }},
		{"IRC", func() []string { return splitRows(strings.ReplaceAll(irc.String(), "PRIVMSG #ops :", "\n")) }},
		{"history", command("history", "-n", "200", "ops")},
		{"history --raw", command("history", "--raw", "-n", "200", "ops")},
		{"search", command("search", "-n", "200", "in:#ops")},
	}
}

// run runs a command or a chat without a terminal, and returns its output.
func (c opsClients) run(nick, stdin string, command ...string) string {
	c.t.Helper()
	return c.d.runSSH(c.t, nick, nick, "n1", stdin, command...).Want(c.t, exitOK).Out
}

// join enters #ops in a chat, which creates the room if necessary.
func (c opsClients) join(nick string) { c.run(nick, "/join #ops\n") }

func (c opsClients) ssh(nick string, options ...string) []string {
	return slices.Concat([]string{"ssh"}, options, c.d.sshArgs(c.t, nick, nick, "n1"))
}

func (c opsClients) moniker(nick string, command ...string) []string {
	login := []string{"-F", c.d.keylessConfig(c.t), "-i", c.d.keyPath(c.t, nick), nick + "@n1"}
	return slices.Concat([]string{program}, command, login)
}

func (c opsClients) start(line []string) (*rig.Output, io.Writer) {
	p, in := startPiped(c.t, rig.Command(c.d.env, line...))
	c.t.Cleanup(p.Kill)
	return &p.Out, in
}

func (c opsClients) startBot(nick string) (*rig.Output, io.Writer) {
	out, in := c.start(append(c.ssh(nick, "-s"), "moniker-json"))
	io.WriteString(in, `{"do":"hello","version":1}`+"\n")
	out.Await(c.t, `"event":"hello"`)
	return out, in
}

func (c opsClients) startIRC(nick string) (*rig.Output, io.Writer) {
	out, in := c.start(c.moniker(nick, "irc", "--stdio"))
	fmt.Fprintf(in, "NICK %s\r\nUSER u 0 * :u\r\n", nick)
	out.Await(c.t, " 366 "+nick+" #ops ")
	return out, in
}

// openTerminal starts a client in a colour terminal in which no line wraps or scrolls away.
func (c opsClients) openTerminal(nick string, line []string) *terminal {
	term, err := rig.StartInTerminal(rig.Command(c.d.env, line...), 100, 200)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(term.Close)
	p := &terminal{term, c.t, nick}
	p.waitForPrompt("#ops " + nick + ">")
	return p
}
