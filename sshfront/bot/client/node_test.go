package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// clientFixture is a client connected to fake nodes whose output the test controls. It runs under synctest, so a test
// also fails if a goroutine outlives Run.
type clientFixture struct {
	*testing.T
	*Client
	stop  context.CancelFunc
	ended chan error // receives the result of Run
	dials chan *fakeNodeConn

	mu      sync.Mutex
	down    map[string]bool
	reports []string
}

// fakeNodeConn is a node's end of a connection.
type fakeNodeConn struct {
	*clientFixture
	node  string
	conn  net.Conn
	lines chan Request // closed when the connection has ended
}

// runClientTest runs a test against a running client. The nodes are n1 and n2 unless config specifies others.
func runClientTest(t *testing.T, config Config, test func(*clientFixture)) {
	synctest.Test(t, func(t *testing.T) {
		s := &clientFixture{T: t, ended: make(chan error, 1), dials: make(chan *fakeNodeConn, 100), down: map[string]bool{}}
		if config.Nodes == nil {
			config.Nodes = func() []string { return []string{"n1", "n2"} }
		}
		config.Dial, config.Trouble = s.dial, s.recordNodeStatus
		s.Client = New(config)
		var ctx context.Context
		ctx, s.stop = context.WithCancel(t.Context())
		go func() { s.ended <- s.Client.Run(ctx) }()
		test(s)
	})
}

func (f *clientFixture) dial(_ context.Context, node string) (io.ReadWriteCloser, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.down[node] {
		return nil, errors.New("is down")
	}
	ours, theirs := net.Pipe()
	p := &fakeNodeConn{f, node, ours, make(chan Request, 100)}
	go func() {
		defer close(p.lines)
		for lines := bufio.NewScanner(ours); lines.Scan(); {
			var r Request
			if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
				f.Error(err)
			}
			p.lines <- r
		}
	}()
	f.dials <- p
	return theirs, nil
}

func (f *clientFixture) recordNodeStatus(node string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reports = append(f.reports, fmt.Sprint(node, ": ", err))
}

func (f *clientFixture) setDown(node string, down bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.down[node] = down
}

func (f *clientFixture) assertEqual(what string, got, want any) {
	f.Helper()
	if !reflect.DeepEqual(got, want) {
		f.Errorf("%s: %+v, want %+v", what, got, want)
	}
}

func (f *clientFixture) assertReported(want ...string) {
	f.Helper()
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.assertEqual("the troubles", f.reports, want)
}

// accept waits for the next connection, and returns its hello.
func (f *clientFixture) accept() (*fakeNodeConn, Request) {
	f.Helper()
	select {
	case p := <-f.dials:
		return p, <-p.lines
	case err := <-f.ended:
		f.Fatalf("Run has returned %v", err)
	case <-time.After(time.Minute):
		f.Fatal("the client does not connect")
	}
	return nil, Request{}
}

const greeting = `{"event":"hello","version":1,"id":"10-1","nick":"echo","requests":["say","sync"]}`

// login accepts the client's next connection and responds to its hello.
func (f *clientFixture) login() *fakeNodeConn {
	f.Helper()
	p, _ := f.accept()
	p.sendLines(greeting)
	return p
}

// assertNoDialOrExit checks that the client neither dials nor stops.
func (f *clientFixture) assertNoDialOrExit(d time.Duration) {
	f.Helper()
	select {
	case p := <-f.dials:
		f.Fatalf("the client has dialled %s", p.node)
	case err := <-f.ended:
		f.Fatalf("Run has returned %v", err)
	case <-time.After(d):
	}
}

// awaitRunResult waits for Run to return, and returns its error.
func (f *clientFixture) awaitRunResult() error {
	f.Helper()
	select {
	case err := <-f.ended:
		return err
	case <-time.After(10 * time.Second):
		f.Fatal("Run does not return")
		return nil
	}
}

// drainEvents consumes the queued events and returns their types and IDs.
func (f *clientFixture) drainEvents() string {
	synctest.Wait()
	var all []string
	for e, err := f.Poll(); err == nil; e, err = f.Poll() {
		all = append(all, strings.TrimSpace(e.Event+" "+e.ID))
	}
	return strings.Join(all, ", ")
}

// startRequest makes a request, and returns a channel for its error.
func (f *clientFixture) startRequest(r Request) chan error {
	result := make(chan error, 2)
	f.Send(r, func(_ Event, err error) { result <- err })
	return result
}

func (c *fakeNodeConn) sendLines(lines ...string) {
	for _, line := range lines {
		_, _ = io.WriteString(c.conn, line+"\n") // the client may have left
	}
	synctest.Wait()
}

func (c *fakeNodeConn) sendDone(id string) {
	c.sendLines(`{"event":"done","request":"` + id + `","id":"99-1"}`)
}

func (c *fakeNodeConn) sendBye(bye string) {
	c.sendLines(`{"event":"bye","error":"` + bye + `","text":"Bye."}`)
}

// drainRequestIDs returns the IDs of the requests received since the last call.
func (c *fakeNodeConn) drainRequestIDs() string {
	synctest.Wait()
	var ids []string
	for len(c.lines) > 0 {
		ids = append(ids, (<-c.lines).ID)
	}
	return strings.Join(ids, " ")
}

func messageEventJSON(n int) string { return fmt.Sprintf(`{"event":"message","id":"%d-1"}`, n) }

// errorCode returns the code of an *Error, and "" for other errors.
func errorCode(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}
