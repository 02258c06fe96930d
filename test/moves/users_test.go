package moves

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/client/irc"
	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fake"
	"moniker/test/support/testkey"
)

// invitee is the user whom the others invite.
const invitee = "bob"

// request is one request in the form of each client. A form is zero if its client lacks the request.
type request struct {
	typed string
	irc   string
	json  client.Request
}

// user is a user with one client and a private room.
type user struct {
	*nodes
	nick   string
	room   string
	output fake.Tape
	press  func(keys string) // has no effect without a terminal
	knows  func(request) bool
	send   func(request) // does not wait for the answer
}

// startUsers starts a terminal, a bot and an IRC bridge on n1.
func (ns *nodes) startUsers() []*user {
	ns.startBot(invitee)
	users := []*user{ns.startTerminal("terminal"), ns.startBot("bot"), ns.startIRC("bridge")}
	synctest.Sleep(time.Second)
	for _, u := range users {
		u.send(request{"/join " + u.room, "JOIN " + u.room, client.Request{Do: "join", Room: u.room}})
		synctest.Sleep(time.Second)
		u.send(request{"/private", "MODE " + u.room + " +i", client.Request{Do: "command", Room: u.room, Text: "/private"}})
		u.sendAndAwait("ready")
	}
	return users
}

func (ns *nodes) newUser(nick string) *user {
	u := &user{nodes: ns, nick: nick, room: "#of-" + nick, press: func(string) {}}
	ns.t.Cleanup(func() {
		if ns.t.Failed() {
			all := u.output.String()
			ns.t.Logf("the last output for %s: %q", nick, all[max(0, len(all)-1000):])
		}
	})
	return u
}

// runClient runs a client until the test ends.
func (u *user) runClient(run func(context.Context) error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		err := run(u.t.Context())
		if u.t.Context().Err() == nil {
			u.t.Errorf("the client of %s has ended: %v", u.nick, err)
		}
	}()
	u.t.Cleanup(func() { <-done })
}

func (ns *nodes) startTerminal(nick string) *user {
	u := ns.newUser(nick)
	keys := make(chan []byte, 1000)
	terminal := resume.Terminal{
		Keys: keys, Screen: &u.output, Term: "xterm", Env: map[string]string{"NO_COLOR": "1"},
		Size: func() (int, int) { return 120, 24 },
	}
	u.runClient(func(ctx context.Context) error {
		_, err := resume.Run(ctx, resume.Config{
			Nodes: ns.names(),
			Dial:  func(ctx context.Context, node string) (*ssh.Client, error) { return ns.dial(ctx, nick, node) },
			Open:  func(string) (resume.Terminal, error) { return terminal, nil },
		})
		return err
	})
	u.press = func(pressed string) { keys <- []byte(pressed) }
	u.knows = func(r request) bool { return r.typed != "" }
	u.send = func(r request) {
		u.press("\x15" + r.typed) // Ctrl-U clears a line that has returned to the prompt
		u.press("\r")
		synctest.Sleep(20 * time.Millisecond)
	}
	return u
}

func (u *user) clientConfig() client.Config {
	return client.Config{
		Nick: u.nick, Nodes: u.listedNames, Trouble: client.LogTo(&u.output),
		Dial: func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
			conn, err := u.dial(ctx, u.nick, node)
			if err != nil {
				return nil, err
			}
			return client.Open(conn)
		},
	}
}

func (ns *nodes) startBot(nick string) *user {
	u := ns.newUser(nick)
	bot := client.New(u.clientConfig())
	u.runClient(bot.Run)
	go func() {
		for range bot.Events(ns.t.Context()) {
		}
	}()
	u.knows = func(r request) bool { return r.json.Do != "" }
	u.send = func(r request) { bot.Send(r.json, nil) }
	return u
}

func (ns *nodes) startIRC(nick string) *user {
	u := ns.newUser(nick)
	lines, input := io.Pipe()
	u.runClient(func(ctx context.Context) error {
		return (&irc.Server{Cluster: u.clientConfig()}).ServeConn(ctx, struct {
			io.ReadCloser
			io.Writer
		}{lines, &u.output})
	})
	queued := make(chan string, 1000) // the bridge reads no line while it waits for a node
	ns.t.Cleanup(func() { close(queued) })
	go func() {
		for line := range queued {
			fmt.Fprintf(input, "%s\r\n", line)
		}
	}()
	queued <- "NICK " + nick
	queued <- "USER " + nick + " 0 * :" + nick
	u.knows = func(r request) bool { return r.irc != "" }
	u.send = func(r request) { queued <- r.irc }
	return u
}

func (u *user) say(text string) request {
	return request{text, "PRIVMSG " + u.room + " :" + text, client.Request{Do: "say", Room: u.room, Text: text}}
}

// sendAndAwait sends a message, and waits until it is posted.
func (u *user) sendAndAwait(text string) {
	u.t.Helper()
	u.send(u.say(text))
	u.Await(u.nick+" has posted "+text, func() bool { return u.hasPosted(text) })
}

func (u *user) hasPosted(text string) bool {
	return u.holds(func(st *fsm.State) bool { return len(u.messages(st, text)) > 0 })
}

// messages returns the user's recent messages that begin with a text.
func (u *user) messages(st *fsm.State, prefix string) (found []history.Message) {
	for _, m := range st.History().Last(u.room, 200) {
		if m.From == testkey.ID(u.nick) && strings.HasPrefix(m.Text, prefix) {
			found = append(found, m)
		}
	}
	return found
}

// lastMessageID returns the ID of the user's newest message.
func (u *user) lastMessageID() string {
	all := fsm.Query(u.newest().View, func(st *fsm.State) []history.Message { return u.messages(st, "") })
	return record.ID(all[len(all)-1].ID).String()
}
