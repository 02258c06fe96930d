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
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/terminal/screen"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
)

// laggingNode is node n2 of a fake cluster. The sessions under test connect to it, and its replica can fall behind.
type laggingNode struct {
	*fakecluster.Cluster
	*fakecluster.Node
}

const (
	leaderNode  = fakecluster.Incarnation1
	replicaNode = fakecluster.Incarnation2
)

func newLaggingNode(t testing.TB) *laggingNode {
	w := fakecluster.Bootstrap(t, fsm.New())
	w.SeatsFollowState = true
	w.Set(setting.RateBurst, 10_000)
	return &laggingNode{w, w.N2}
}

// client is a fake client that is connected to a session directly, without SSH.
type client struct {
	session *Session
	out     fake.Tape
	keys    chan []byte
	done    chan struct{} // closed when the session has ended
	hangUp  func()        // ends the connection and waits for the session
	stop    func()        // notifies the session that the server is stopping
	err     fake.Tape     // the session's stderr
	status  int           // the exit status; valid once done is closed

	hold atomic.Pointer[chan struct{}] // if not nil, writes block until this channel is closed
}

func (c *client) Write(b []byte) (int, error) {
	if hold := c.hold.Load(); hold != nil {
		<-*hold
	}
	return c.out.Write(b)
}

// wideTerminal returns a large terminal without colours.
func wideTerminal() *screen.Terminal {
	term := &screen.Terminal{PTY: true, Term: "xterm", Env: map[string]string{"NO_COLOR": "1"}}
	term.Resize(250, 60)
	return term
}

// connect starts a session on a wide terminal and lets the login run.
func connect(host *Host, user string, key id.Fingerprint) *client {
	return connectWithTerminal(host, user, key, wideTerminal())
}

// connectWithTerminal starts a session and lets the login run. If term has no PTY, the client acts as a program. It
// must be called in a synctest bubble.
func connectWithTerminal(host *Host, user string, key id.Fingerprint, term *screen.Terminal) *client {
	c := startSession(host, user, key, term, nil)
	synctest.Sleep(inputDelay) // The login may wait this long for type-ahead.
	return c
}

// startSession starts a session without waiting for the login. saved is the resume state of "moniker chat", or nil.
func startSession(host *Host, user string, key id.Fingerprint, term *screen.Terminal, saved *resume.State) *client {
	return startSessionOnConn(responsiveConn{}, host, user, key, term, saved)
}

// startSessionOnConn starts a session on conn without waiting for the login.
func startSessionOnConn(conn Conn, host *Host, user string, key id.Fingerprint, term *screen.Terminal, saved *resume.State) *client {
	c := &client{keys: make(chan []byte), done: make(chan struct{})}
	ctx, cancel := context.WithCancel(context.Background())
	server, stop := context.WithCancel(context.Background())
	c.stop = stop
	var wg sync.WaitGroup
	c.hangUp = func() {
		cancel()
		<-c.done
		close(c.keys)
		wg.Wait()
	}
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	c.session = New(host, host.NewClient(key, user, from), conn, Channel{
		Terminal: term, Resume: saved, Input: clientInput{c}, Output: c, Errors: &c.err,
		Context: ctx, ServerContext: server, HangUp: cancel, Go: wg.Go,
	})
	go func() {
		defer close(c.done)
		defer stop()
		c.status = runToEnd(c.session)
	}()
	return c
}

// runToEnd starts a session, waits for its end, and returns its exit status.
func runToEnd(s *Session) int {
	exit := make(chan int)
	s.Start(func(status int) { exit <- status })
	return <-exit
}

// typeInput sends input to the session. An empty string signals EOF.
func (c *client) typeInput(s string) {
	select {
	case c.keys <- []byte(s):
	case <-c.done:
	}
}

// hasEnded reports whether the session has ended.
func (c *client) hasEnded() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

type clientInput struct{ *client }

func (c clientInput) Read(b []byte) (int, error) {
	p, ok := <-c.keys
	if !ok || len(p) == 0 {
		return 0, io.EOF
	}
	return copy(b, p), nil
}

// responsiveConn is a connection whose client always answers.
type responsiveConn struct{}

func (responsiveConn) Heard()                     {}
func (responsiveConn) Answers(time.Duration) bool { return true }
func (responsiveConn) Stuck()                     {}
