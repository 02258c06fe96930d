package typists

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing/synctest"

	"moniker/cmd/moniker/client/irc"
	"moniker/sshfront/bot/client"
	"moniker/test/support/fake"
)

// ircUser simulates a user with an IRC client, which has a window for each place and sends complete lines. The client
// replies to PING and sends WHOIS automatically, without displaying either.
type ircUser struct {
	*actor
	d       *simulation
	conn    *fake.Conn
	input   fake.Tape
	nick    string
	windows []*ircWindow
	shown   []string
	notices int
	last    string // the command of the last line from the bridge
}

// ircWindow is an IRC client's window for a channel or a query. It follows the other user's nickname changes, and
// stays open after QUIT and KICK.
type ircWindow struct {
	target  string
	place   string // the place that the window's messages belong to
	written bool
}

func newIRCUser(d *simulation, a *actor) *ircUser {
	p := &ircUser{actor: a, d: d, nick: a.login}
	a.screenText = func() string { return strings.Join(p.shown[max(0, len(p.shown)-scrollHeight):], "\n") }
	conn := d.dialBridge(a, &p.input)
	p.conn = conn
	fmt.Fprintf(conn, "NICK %s\r\nUSER u 0 * :u\r\n", p.nick)
	d.repeat(200, 1000, p.doRandomAction)
	d.repeat(2000, 8000, func() {
		for _, w := range p.windows {
			if w.target[0] != '#' {
				fmt.Fprintf(conn, "WHOIS %s\r\n", w.target)
			}
		}
	})
	return p
}

// dialBridge starts an IRC bridge for a user, connects to it, and copies everything it sends to output.
func (d *simulation) dialBridge(a *actor, output io.Writer) *fake.Conn {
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
			_ = (&irc.Server{Cluster: cluster}).ServeConn(d.t.Context(), conn) // the error is ignored, because the test reports lost texts if the bridge exits early
		}
	})
	conn, err := l.Dial(netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		d.t.Fatal(err)
	}
	d.running.Go(func() { _, _ = io.Copy(output, conn) })
	return conn
}

func (u *ircUser) send(line string) {
	u.d.appendTrace([]*actor{u.actor}, "sends %q", line)
	u.shown = append(u.shown, "> "+line)
	fmt.Fprintf(u.conn, "%s\r\n", line)
}

// window returns the window of a channel or a nick, or nil.
func (u *ircUser) window(target string) *ircWindow {
	for _, w := range u.windows {
		if w.target == target {
			return w
		}
	}
	return nil
}

func (u *ircUser) openWindow(target, place string) {
	if u.window(target) == nil {
		u.windows = append(u.windows, &ircWindow{target: target})
	}
	u.window(target).place = place
}

// receive handles the lines that the bridge has sent. The system under test must be idle before the call, and is idle
// again afterwards.
func (u *ircUser) receive() {
	input := u.input.String()
	if input == "" {
		return
	}
	u.input.Clear()
	u.d.checkOutput(u.actor, u.clientKind, input)
	for line := range strings.Lines(input) {
		u.handleLine(strings.TrimSpace(line))
	}
	synctest.Wait()
}

func (u *ircUser) handleLine(line string) {
	if token, ping := strings.CutPrefix(line, "PING "); ping {
		fmt.Fprintf(u.conn, "PONG %s\r\n", token)
		return
	}
	words := append(strings.Fields(line), "", "")
	from, _, _ := strings.Cut(words[0][1:], "!")
	command, target := words[1], strings.TrimPrefix(words[2], ":")
	marks := u.d.findMarks(line)
	switch {
	case command == "JOIN" && from == u.nick:
		u.openWindow(target, target)
	case command == "NICK" && from == u.nick:
		u.nick = target
	case command == "NICK" && u.window(from) != nil:
		u.windows = slices.DeleteFunc(u.windows, func(w *ircWindow) bool { return w.target == target })
		u.window(from).target = target
	case command == "PRIVMSG" && target == u.nick && len(marks) > 0 && marks[0].posted != nil:
		u.openWindow(from, marks[0].posted.Place)
	case command == "318" && u.last == "401": // the 401 was a reply to the automatic WHOIS
		u.notices--
		u.shown = u.shown[:len(u.shown)-1]
	case command == "NOTICE" || command == "FAIL" || command[0] == '4':
		u.notices++
	}
	u.last = command
	if command[0] != '3' {
		u.shown = append(u.shown, line)
	}
}

func (u *ircUser) doRandomAction() {
	switch d := u.d; {
	case len(u.windows) == 0 || d.chance(12):
		u.send("JOIN " + oneOf(d, simRooms...))
		d.waitForResponses(u.actor)
	case d.chance(4):
		u.send("NICK " + d.newName(u.actor))
		d.waitForResponses(u.actor)
	default:
		u.write(oneOf(d, u.windows...))
	}
}

// write enters a text in an IRC window. If a private room becomes public while the user is typing, posting the text
// is not an audience violation, because the bridge cannot know when typing began.
func (u *ircUser) write(w *ircWindow) {
	d := u.d
	how := oneOf(d, "text", "text", "text", "paste")
	if w.written && d.chance(30) {
		how = oneOf(d, "edit", "edit without a place")
	}
	intended := audience{places: []string{w.place}, certain: u.rooms[w.place]}
	if w.target[0] != '#' {
		intended.certain, intended.name = true, w.target
	}
	x, words := d.newMarkedText(u.actor, how, 2, intended)
	x.mustPost = x.mustPost && !strings.HasPrefix(how, "edit")
	d.appendTrace([]*actor{u.actor}, "begins a text in the window %s, for %s", w.target, d.formatPlaces(w.place))
	d.pause(300, 3000)
	if !slices.Contains(u.windows, w) {
		return
	}
	notices, text := u.notices, strings.Join(words, " ")
	switch how {
	case "text":
		u.send("PRIVMSG " + w.target + " :" + text)
	case "paste":
		for _, word := range words {
			u.send("PRIVMSG " + w.target + " :" + word)
		}
	case "edit":
		u.send("MONIKER " + strings.Replace("@"+w.target, "@#", "#", 1) + " edit " + text)
	default:
		u.send("MONIKER edit " + text)
	}
	w.written = true
	d.waitForResponses(u.actor)
	d.checkOutcome(x, u.notices > notices)
}
