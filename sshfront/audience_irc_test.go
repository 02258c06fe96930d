package sshfront_test

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing/synctest"

	"moniker/cmd/moniker/bridge/bridgetest"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/fake"
)

// ircPerson is a person with an IRC client, which has a window for each place and sends whole lines. It answers
// PING and asks WHOIS by itself, and shows neither.
type ircPerson struct {
	*actor
	d       *workday
	conn    *fake.Conn
	input   fake.Tape
	nick    string
	windows []*ircWindow
	shown   []string
	notices int
	last    string // the command of the last line from the bridge
}

// ircWindow follows a partner's NICK, and stays open after QUIT and KICK.
type ircWindow struct {
	target  string
	place   string // of the messages in it
	written bool
}

func newIRCPerson(d *workday, a *actor) *ircPerson {
	p := &ircPerson{actor: a, d: d, nick: a.login}
	a.shows = func() string { return strings.Join(p.shown[max(0, len(p.shown)-scrollHeight):], "\n") }
	conn := d.dialBridge(a, &p.input)
	p.conn = conn
	fmt.Fprintf(conn, "NICK %s\r\nUSER u 0 * :u\r\n", p.nick)
	d.repeat(200, 1000, p.act)
	d.repeat(2000, 8000, func() {
		for _, w := range p.windows {
			if w.target[0] != '#' {
				fmt.Fprintf(conn, "WHOIS %s\r\n", w.target)
			}
		}
	})
	return p
}

// dialBridge connects to a new IRC bridge of a person, and copies its output.
func (d *workday) dialBridge(a *actor, output io.Writer) *fake.Conn {
	cluster := client.Config{
		Nodes: func() []string { return []string{"n1", "n2"} },
		Dial: func(_ context.Context, node string) (io.ReadWriteCloser, error) {
			conn, err := d.dial(a, a.login, node)
			if err != nil {
				return nil, err
			}
			return client.Open(conn)
		},
	}
	l := fake.Listen()
	d.running.Go(func() {
		defer l.Close()
		if conn, err := l.Accept(); err == nil {
			_ = bridgetest.ServeIRC(d.t.Context(), cluster, conn) // an early end loses texts
		}
	})
	conn, err := l.Dial(netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		d.t.Fatal(err)
	}
	d.running.Go(func() { _, _ = io.Copy(output, conn) })
	return conn
}

func (p *ircPerson) send(line string) {
	p.d.record([]*actor{p.actor}, "sends %q", line)
	p.shown = append(p.shown, "> "+line)
	fmt.Fprintf(p.conn, "%s\r\n", line)
}

// window returns the window of a channel or a nick, or nil.
func (p *ircPerson) window(target string) *ircWindow {
	for _, w := range p.windows {
		if w.target == target {
			return w
		}
	}
	return nil
}

func (p *ircPerson) open(target, place string) {
	if p.window(target) == nil {
		p.windows = append(p.windows, &ircWindow{target: target})
	}
	p.window(target).place = place
}

// receive handles what the bridge has sent. The product must be idle, and is idle afterwards.
func (p *ircPerson) receive() {
	input := p.input.String()
	if input == "" {
		return
	}
	p.input.Clear()
	p.d.judgeOutput(p.actor, p.way, input)
	for line := range strings.Lines(input) {
		p.handle(strings.TrimSpace(line))
	}
	synctest.Wait()
}

func (p *ircPerson) handle(line string) {
	if token, ping := strings.CutPrefix(line, "PING "); ping {
		fmt.Fprintf(p.conn, "PONG %s\r\n", token)
		return
	}
	words := append(strings.Fields(line), "", "")
	from, _, _ := strings.Cut(words[0][1:], "!")
	command, target := words[1], strings.TrimPrefix(words[2], ":")
	marks := p.d.marksIn(line)
	switch {
	case command == "JOIN" && from == p.nick:
		p.open(target, target)
	case command == "NICK" && from == p.nick:
		p.nick = target
	case command == "NICK" && p.window(from) != nil:
		p.windows = slices.DeleteFunc(p.windows, func(w *ircWindow) bool { return w.target == target })
		p.window(from).target = target
	case command == "PRIVMSG" && target == p.nick && len(marks) > 0 && marks[0].said != nil:
		p.open(from, marks[0].said.Place)
	case command == "318" && p.last == "401": // the error has answered WHOIS
		p.notices--
		p.shown = p.shown[:len(p.shown)-1]
	case command == "NOTICE" || command == "FAIL" || command[0] == '4':
		p.notices++
	}
	p.last = command
	if command[0] != '3' {
		p.shown = append(p.shown, line)
	}
}

func (p *ircPerson) act() {
	switch d := p.d; {
	case len(p.windows) == 0 || d.chance(12):
		p.send("JOIN " + oneOf(d, workdayRooms...))
		d.awaitAnswers(p.actor)
	case d.chance(4):
		p.send("NICK " + d.newName(p.actor))
		d.awaitAnswers(p.actor)
	default:
		p.write(oneOf(d, p.windows...))
	}
}

// write enters a text in a window. The bridge cannot see when it is begun, so an opened room is not judged.
func (p *ircPerson) write(w *ircWindow) {
	d := p.d
	how := oneOf(d, "text", "text", "text", "paste")
	if w.written && d.chance(30) {
		how = oneOf(d, "edit", "edit without a place")
	}
	meant := audience{places: []string{w.place}, certain: p.rooms[w.place]}
	if w.target[0] != '#' {
		meant.certain, meant.name = true, w.target
	}
	x, words := d.compose(p.actor, how, 2, meant)
	x.due = x.due && !strings.HasPrefix(how, "edit")
	d.record([]*actor{p.actor}, "begins a text in the window %s, for %s", w.target, d.readable(w.place))
	d.pause(300, 3000)
	if !slices.Contains(p.windows, w) {
		return
	}
	notices, text := p.notices, strings.Join(words, " ")
	switch how {
	case "text":
		p.send("PRIVMSG " + w.target + " :" + text)
	case "paste":
		for _, word := range words {
			p.send("PRIVMSG " + w.target + " :" + word)
		}
	case "edit":
		p.send("MONIKER " + strings.Replace("@"+w.target, "@#", "#", 1) + " edit " + text)
	default:
		p.send("MONIKER edit " + text)
	}
	w.written = true
	d.awaitAnswers(p.actor)
	d.judgeOutcome(x, p.notices > notices)
}
