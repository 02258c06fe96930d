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

// script is a client and its nodes, whose every line a test writes. It runs in virtual time, so a test also fails
// if a goroutine outlasts Run.
type script struct {
	*testing.T
	*Client
	stop  context.CancelFunc
	ended chan error // has the result of Run
	dials chan *peer

	mu       sync.Mutex
	down     map[string]bool
	troubles []string
}

// peer is a node's end of a connection.
type peer struct {
	*script
	node  string
	conn  net.Conn
	lines chan Request // closed when the connection has ended
}

// play runs a test with a client that has the nodes n1 and n2, unless config has others.
func play(t *testing.T, config Config, test func(*script)) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{T: t, ended: make(chan error, 1), dials: make(chan *peer, 100), down: map[string]bool{}}
		if config.Nodes == nil {
			config.Nodes = func() []string { return []string{"n1", "n2"} }
		}
		config.Dial, config.Trouble = s.dial, s.trouble
		s.Client = New(config)
		var ctx context.Context
		ctx, s.stop = context.WithCancel(t.Context())
		go func() { s.ended <- s.Client.Run(ctx) }()
		test(s)
	})
}

func (s *script) dial(_ context.Context, node string) (io.ReadWriteCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down[node] {
		return nil, errors.New("is down")
	}
	ours, theirs := net.Pipe()
	p := &peer{s, node, ours, make(chan Request, 100)}
	go func() {
		defer close(p.lines)
		for lines := bufio.NewScanner(ours); lines.Scan(); {
			var r Request
			if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
				s.Error(err)
			}
			p.lines <- r
		}
	}()
	s.dials <- p
	return theirs, nil
}

func (s *script) trouble(node string, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.troubles = append(s.troubles, fmt.Sprint(node, ": ", why))
}

func (s *script) setDown(node string, down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down[node] = down
}

func (s *script) equal(what string, got, want any) {
	s.Helper()
	if !reflect.DeepEqual(got, want) {
		s.Errorf("%s: %+v, want %+v", what, got, want)
	}
}

func (s *script) hasReported(want ...string) {
	s.Helper()
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.equal("the troubles", s.troubles, want)
}

// accept waits for the next connection, and returns its hello.
func (s *script) accept() (*peer, Request) {
	s.Helper()
	select {
	case p := <-s.dials:
		return p, <-p.lines
	case err := <-s.ended:
		s.Fatalf("Run has returned %v", err)
	case <-time.After(time.Minute):
		s.Fatal("the client does not connect")
	}
	return nil, Request{}
}

const greeting = `{"event":"hello","version":1,"id":"10-1","nick":"echo","requests":["say","sync"]}`

// login lets the client in at the next node that it dials.
func (s *script) login() *peer {
	s.Helper()
	p, _ := s.accept()
	p.sends(greeting)
	return p
}

// staysFor checks that the client neither dials nor stops.
func (s *script) staysFor(d time.Duration) {
	s.Helper()
	select {
	case p := <-s.dials:
		s.Fatalf("the client has dialled %s", p.node)
	case err := <-s.ended:
		s.Fatalf("Run has returned %v", err)
	case <-time.After(d):
	}
}

// result waits for Run.
func (s *script) result() error {
	s.Helper()
	select {
	case err := <-s.ended:
		return err
	case <-time.After(10 * time.Second):
		s.Fatal("Run does not return")
		return nil
	}
}

// taken returns the kinds and ids of the events that wait.
func (s *script) taken() string {
	synctest.Wait()
	var all []string
	for e, err := s.Poll(); err == nil; e, err = s.Poll() {
		all = append(all, strings.TrimSpace(e.Event+" "+e.ID))
	}
	return strings.Join(all, ", ")
}

// start makes a request, and returns a channel for its error.
func (s *script) start(r Request) chan error {
	result := make(chan error, 2)
	s.Send(r, func(_ Event, err error) { result <- err })
	return result
}

func (p *peer) sends(lines ...string) {
	for _, line := range lines {
		_, _ = io.WriteString(p.conn, line+"\n") // the client may have left
	}
	synctest.Wait()
}

func (p *peer) answers(id string) { p.sends(`{"event":"done","request":"` + id + `","id":"99-1"}`) }

func (p *peer) says(bye string) { p.sends(`{"event":"bye","error":"` + bye + `","text":"Bye."}`) }

// got returns the ids of the requests that have come since the last call.
func (p *peer) got() string {
	synctest.Wait()
	var ids []string
	for len(p.lines) > 0 {
		ids = append(ids, (<-p.lines).ID)
	}
	return strings.Join(ids, " ")
}

func message(n int) string { return fmt.Sprintf(`{"event":"message","id":"%d-1"}`, n) }

// codeOf returns the code of an *Error, and "" for other errors.
func codeOf(err error) string {
	if e, is := errors.AsType[*Error](err); is {
		return e.Code
	}
	return ""
}
