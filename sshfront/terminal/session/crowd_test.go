package session

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/terminal/screen"
	"moniker/test/support/fakecluster"
)

const crowdMessage = "Hello to all who came to talk"

// terminalCrowd is a lobby full of terminals that only listen.
type terminalCrowd struct {
	cluster  *laggingNode
	host     *Host
	token    id.Token // of bob, who posts
	ctx      context.Context
	hangUp   func()
	sessions sync.WaitGroup
	users    int
	posted   int
}

func newTerminalCrowd(t testing.TB) *terminalCrowd {
	c := &terminalCrowd{cluster: newLaggingNode(t)}
	c.host = NewHost(host.Config{NodeName: "n2", Cluster: c.cluster, Archive: &c.cluster.Log.Archive})
	c.token = c.cluster.Apply(leaderNode, fsm.Attach{Session: bobSession, Identity: idOf("bob"), Nick: nameOf("bob")}).Token
	c.ctx, c.hangUp = context.WithCancel(context.Background())
	return c
}

// add logs in another terminal, whose write calls onMessage for each message.
func (c *terminalCrowd) add(onMessage func()) {
	c.users++
	name, term := fmt.Sprint("user", c.users), &screen.Terminal{PTY: true, Term: "xterm-256color"}
	term.Resize(80, 24)
	ctx, hangUp := context.WithCancel(c.ctx)
	keys, keyboard := io.Pipe()
	out := listeningTerminal{welcomed: make(chan struct{}), onMessage: onMessage}
	s := New(c.host, c.host.NewClient(id.Fingerprint(idOf(name)), name, &net.TCPAddr{}), responsiveConn{}, Channel{
		Terminal: term, Input: keys, Output: out, Errors: io.Discard,
		Context: ctx, ServerContext: context.Background(), HangUp: hangUp, Go: c.sessions.Go,
	})
	c.sessions.Go(func() {
		defer keyboard.Close()
		runToEnd(s)
	})
	<-out.welcomed
	c.cluster.ForgetSeats() // Otherwise the fake cluster would check every seat for every log entry.
}

// post posts messages to the lobby, which reach the node together.
func (c *terminalCrowd) post(messages int) {
	c.cluster.FallBehind()
	for range messages {
		c.posted++
		c.cluster.Apply(leaderNode, fsm.Post{Session: bobSession, Token: c.token, Room: room.Lobby, Text: fmt.Sprint(crowdMessage, " ", c.posted)})
	}
	c.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
}

// close ends all sessions and waits for them.
func (c *terminalCrowd) close() {
	c.hangUp()
	c.sessions.Wait()
}

// listeningTerminal is a fake terminal that reports its welcome text and each message.
type listeningTerminal struct {
	welcomed  chan struct{}
	onMessage func()
}

func (l listeningTerminal) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("Welcome")) {
		close(l.welcomed)
	}
	for range bytes.Count(b, []byte(crowdMessage)) {
		l.onMessage()
	}
	return len(b), nil
}
