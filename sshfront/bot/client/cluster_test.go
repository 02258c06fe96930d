package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/wakeup"
	"moniker/test/support/fake"
	"moniker/test/support/testkey"
)

const farRoundTrip = 150 * time.Millisecond

// sshCluster is a client that uses Open, and the in-memory SSH servers n1 and n2, which confirm every request.
type sshCluster struct {
	*testing.T
	*Client
	roundTrip  time.Duration
	delay      atomic.Int64 // how long a node takes for a request
	keepAlives atomic.Int32

	mu      sync.Mutex
	frozen  map[string]bool
	conns   map[string][]*fake.Conn // the nodes' ends
	log     []string                // the requests that the nodes have read
	reports []string
}

func newSSHCluster(t *testing.T, roundTrip time.Duration) *sshCluster {
	s := &sshCluster{T: t, roundTrip: roundTrip, frozen: map[string]bool{}, conns: map[string][]*fake.Conn{}}
	s.Client = New(Config{
		Nodes:   func() []string { return []string{"n1", "n2"} },
		Dial:    s.dial,
		Trouble: func(node string, err error) { s.record(&s.reports, fmt.Sprint(node, ": ", err)) },
	})
	return s
}

// loggedInAtFirstNode returns a cluster with empty records whose client has been connected for some time.
func loggedInAtFirstNode(t *testing.T, roundTrip time.Duration) *sshCluster {
	s := newSSHCluster(t, roundTrip)
	s.run()
	<-time.After(10 * time.Second)
	s.timeRequest("sync")
	s.assertLog("n1 hello, n1 sync")
	s.drain(&s.reports)
	return s
}

func (s *sshCluster) run() {
	ended := make(chan error)
	go func() { ended <- s.Client.Run(s.Context()) }()
	s.Cleanup(func() {
		if err := <-ended; err != nil {
			s.Error(err)
		}
		s.freeze("n1", false)
		s.freeze("n2", false)
		s.freeze("n3", false)
		<-time.After(s.roundTrip) // the nodes learn that the connections have ended
	})
}

// freeze stops or continues a node. Like a stopped process, a frozen node still accepts connections.
func (s *sshCluster) freeze(node string, on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen[node] = on
	for _, c := range s.conns[node] {
		c.Suspend(on)
	}
}

// dial ignores the context, as the Dial of a simple bot would.
func (s *sshCluster) dial(_ context.Context, node string) (io.ReadWriteCloser, error) {
	<-time.After(s.roundTrip)
	network := fake.Listen()
	go func() {
		nc, _ := network.Accept()
		s.mu.Lock()
		s.conns[node] = append(s.conns[node], nc.(*fake.Conn))
		nc.(*fake.Conn).Suspend(s.frozen[node])
		s.mu.Unlock()
		s.serve(node, newDelayedConn(nc, s.roundTrip/2))
	}()
	nc, _ := network.Dial(netip.MustParseAddr("192.0.2.7"))
	_ = nc.SetDeadline(time.Now().Add(5 * time.Second))
	conn, err := testkey.Handshake(newDelayedConn(nc, s.roundTrip/2), testkey.Login("echo", "echo"))
	if err != nil {
		return nil, err
	}
	_ = nc.SetDeadline(time.Time{})
	return Open(conn)
}

func (s *sshCluster) serve(node string, nc net.Conn) {
	defer nc.Close()
	config := &ssh.ServerConfig{PublicKeyCallback: func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) { return nil, nil }}
	config.AddHostKey(fake.Key("host"))
	_, channels, requests, err := ssh.NewServerConn(nc, config)
	if err != nil {
		return
	}
	go func() {
		for r := range requests {
			s.keepAlives.Add(1)
			_ = r.Reply(false, nil)
		}
	}()
	for asked := range channels {
		if ch, requests, err := asked.Accept(); err == nil {
			go new(sshNode).handleRequests(requests)
			go s.serveBot(node, ch)
		}
	}
}

// serveBot answers one request at a time, as a node does. It follows the request "flood" with many events.
func (s *sshCluster) serveBot(node string, ch ssh.Channel) {
	for in := json.NewDecoder(ch); ; {
		var r Request
		if in.Decode(&r) != nil {
			return
		}
		s.record(&s.log, node+" "+r.Do)
		if !wakeup.Sleep(s.Context(), time.Duration(s.delay.Load())) {
			return
		}
		if r.Do == "hello" {
			fmt.Fprintln(ch, greeting)
			continue
		}
		fmt.Fprintf(ch, `{"event":"done","request":%q}`+"\n", r.ID)
		if r.Do == "flood" {
			fmt.Fprint(ch, strings.Repeat(messageEventJSON(11)+"\n", 3*maxEvents))
		}
	}
}

// timeRequest returns how long a request takes to succeed.
func (s *sshCluster) timeRequest(do string) time.Duration {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	began := time.Now()
	if _, err := s.Do(ctx, Request{Do: do}); err != nil {
		s.Fatalf("%s: %v", do, err)
	}
	return time.Since(began)
}

func (s *sshCluster) record(list *[]string, entry string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*list = append(*list, entry)
}

// drain empties a list, and returns its entries.
func (s *sshCluster) drain(list *[]string) string {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	all := strings.Join(*list, ", ")
	*list = nil
	return all
}

func (s *sshCluster) assertLog(want string) {
	s.Helper()
	if got := s.drain(&s.log); got != want {
		s.Errorf("the nodes have read %q, want %q", got, want)
	}
}

func (s *sshCluster) assertReports(want string) {
	s.Helper()
	if got := s.drain(&s.reports); got != want {
		s.Errorf("the reports are %q, want %q", got, want)
	}
}

// delayedConn delays each write by a fixed time.
type delayedConn struct {
	net.Conn
	delay time.Duration

	mu        sync.Mutex
	inTransit [][]byte
}

func newDelayedConn(nc net.Conn, delay time.Duration) net.Conn {
	if delay == 0 {
		return nc
	}
	return &delayedConn{Conn: nc, delay: delay}
}

func (c *delayedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inTransit = append(c.inTransit, slices.Clone(p))
	time.AfterFunc(c.delay, c.deliverOldest)
	return len(p), nil
}

func (c *delayedConn) deliverOldest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _ = c.Conn.Write(c.inTransit[0]) // the connection may have been closed
	c.inTransit = c.inTransit[1:]
}
