package session

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/resume"
)

// lagging is the node n2 of a cluster at level 1. The sessions under test are connected to it, and its
// replica can fall behind.
type lagging struct {
	*fakecluster.World
	*fakecluster.Node
}

const (
	leaderNode  = fakecluster.Incarnation1
	replicaNode = fakecluster.Incarnation2
)

func newLagging(t testing.TB) *lagging {
	w := fakecluster.Bootstrap(t, fsm.New())
	w.SeatsFollowState = true
	w.Set(setting.RateBurst, 10_000)
	return &lagging{w, w.N2}
}

// client is the other end of a session, without SSH between them.
type client struct {
	talk   *Session
	out    fake.Tape
	keys   chan []byte
	gone   chan struct{} // closed when the session has ended
	hangUp func()        // ends the connection and waits for the session
	stop   func()        // tells the session that the server stops
	err    fake.Tape     // what a program is shown on stderr
	status int           // the exit status, once gone is closed

	hold atomic.Pointer[chan struct{}] // writes wait until it is closed; may be nil
}

func (c *client) Write(b []byte) (int, error) {
	if hold := c.hold.Load(); hold != nil {
		<-*hold
	}
	return c.out.Write(b)
}

// wideTerminal returns a large terminal without colours.
func wideTerminal() *Terminal {
	term := &Terminal{PTY: true, Term: "xterm", Env: map[string]string{"NO_COLOR": "1"}}
	term.Resize(250, 60)
	return term
}

// connect is connectWith for a wideTerminal.
func connect(host *Host, user string, key id.Fingerprint) *client {
	return connectWith(host, user, key, wideTerminal())
}

// connectWith begins a session with a terminal, or with a program if term has no PTY, and lets the
// login run. It needs a synctest bubble.
func connectWith(host *Host, user string, key id.Fingerprint, term *Terminal) *client {
	c := connectFrom(host, user, key, term, nil)
	time.Sleep(inputDelay) // a login may wait for keys
	synctest.Wait()
	return c
}

// connectFrom begins a session and returns at once. was is the state that moniker chat brings, or nil.
func connectFrom(host *Host, user string, key id.Fingerprint, term *Terminal, was *resume.State) *client {
	return connectOver(liveConn{}, host, user, key, term, was)
}

// connectOver is connectFrom for a given connection.
func connectOver(conn Conn, host *Host, user string, key id.Fingerprint, term *Terminal, was *resume.State) *client {
	c := &client{keys: make(chan []byte), gone: make(chan struct{})}
	ctx, cancel := context.WithCancel(context.Background())
	server, stop := context.WithCancel(context.Background())
	c.stop = stop
	var wg sync.WaitGroup
	c.hangUp = func() {
		cancel()
		<-c.gone
		close(c.keys)
		wg.Wait()
	}
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	c.talk = New(host, host.NewClient(key, user, from), conn, Channel{
		Terminal: term, Resume: was, Input: clientKeys{c}, Output: c, Errors: &c.err,
		Context: ctx, ServerContext: server, HangUp: cancel, Go: wg.Go,
	})
	go func() {
		defer close(c.gone)
		defer stop()
		c.status = c.talk.Run()
	}()
	return c
}

// types sends input; "" is its end.
func (c *client) types(s string) {
	select {
	case c.keys <- []byte(s):
	case <-c.gone:
	}
}

// ended reports whether the session has.
func (c *client) ended() bool {
	select {
	case <-c.gone:
		return true
	default:
		return false
	}
}

type clientKeys struct{ *client }

func (c clientKeys) Read(b []byte) (int, error) {
	p, ok := <-c.keys
	if !ok || len(p) == 0 {
		return 0, io.EOF
	}
	return copy(b, p), nil
}

// liveConn is a connection whose client always answers.
type liveConn struct{}

func (liveConn) Heard()                     {}
func (liveConn) Answers(time.Duration) bool { return true }
func (liveConn) Stuck()                     {}
