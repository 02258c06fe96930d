package sshfront_test

import (
	"net"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/test/long"
)

// wire is the client side of a connection that misbehaves as the test says, from the next Read
// or Write on.
type wire struct {
	net.Conn
	mu     sync.Mutex
	slow   chan struct{}       // not nil: read one byte a second, until it is closed
	crawls chan struct{}       // closed when that begins
	tamper func([]byte) []byte // what to send instead
	sent   int
}

func (w *wire) Read(b []byte) (int, error) {
	w.mu.Lock()
	slow := w.slow
	if slow != nil && w.crawls != nil {
		close(w.crawls)
		w.crawls = nil
	}
	w.mu.Unlock()
	if slow != nil {
		b = b[:min(len(b), 1)]
		select {
		case <-time.After(time.Second):
		case <-slow:
		}
	}
	return w.Conn.Read(b)
}

func (w *wire) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := b
	if w.tamper != nil {
		out = w.tamper(b)
	}
	w.sent += len(out)
	if _, err := w.Conn.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

func (w *wire) do(f func(*wire)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(w)
}

// tight is a listener whose connections buffer little of what is written to them. So the
// writer notices a client that does not read, before TCP ends the connection after 3 s without
// room.
type tight struct{ net.Listener }

func (l tight) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return nc, nc.(*net.TCPConn).SetWriteBuffer(16 << 10)
}

// siege is a server with a user who talks and a hostile client.
type siege struct {
	*fronttest.Server
	alice   *fronttest.User
	hostile *fronttest.User
	wire    *wire
	log     *fake.Tape
	before  int // goroutines
	lines   int
	waits   int // of alice's, of more than a second
}

func besieged(t *testing.T, change func(*sshfront.Config), client func(*ssh.ClientConfig)) *siege {
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second))
	w.Set(setting.KeepaliveMisses, 2)
	w.Set(setting.KeepaliveHold, 0)
	w.Set(setting.LimitRoomBytes, 16<<20)
	w.Set(setting.RateLines, 600_000)
	w.Set(setting.RateBurst, 10_000)
	s := &siege{log: &fake.Tape{}}
	s.Server = fronttest.StartServerAt(t, tight{fronttest.Listens(t)}, w.N1, func(c *sshfront.Config) {
		c.Limits.Stall, c.Limits.Handshake = 3*time.Second, 3*time.Second
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: s.log, Level: hclog.Info})
		if change != nil {
			change(c)
		}
	})
	s.alice = s.Come("alice", "alice", false)
	s.alice.Sees("Here: ")
	s.before = runtime.NumGoroutine()
	nc, err := net.Dial("tcp", s.Addr)
	s.Must(err)
	s.Must(nc.(*net.TCPConn).SetReadBuffer(16 << 10))
	s.wire = &wire{Conn: nc}
	conf := testkey.ClientConfig("mallory", ssh.PublicKeys(testkey.Of("mallory")))
	if client != nil {
		client(conf)
	}
	sc, chans, reqs, err := ssh.NewClientConn(s.wire, s.Addr, conf)
	s.Must(err)
	s.hostile = s.Session(ssh.NewClient(sc, chans, reqs))
	t.Cleanup(func() { s.hostile.Client.Close() })
	return s
}

// talks begins the hostile connection as an honest client does.
func (s *siege) talks() {
	s.T.Helper()
	s.Must(s.hostile.Session.RequestPty("xterm", 24, 80, nil))
	s.Must(s.hostile.Session.Shell())
	s.hostile.Sees("#lobby mallory> ")
}

// noticesNothing checks that a message of alice is committed within a second, apart from
// delays of the machine.
func (s *siege) noticesNothing() {
	s.T.Helper()
	s.lines++
	line, began := "line "+strconv.Itoa(s.lines)+".", time.Now()
	s.alice.Types(line + "\n")
	s.alice.Sees("alice  " + line)
	took := time.Since(began)
	if took > time.Second {
		s.waits++
	}
	if s.waits > 3 && !long.Race || took > quick() {
		s.T.Errorf("alice waited %v, and %d times for more than a second", took, s.waits)
	}
}

// ends waits until the hostile connection is closed, while alice talks, and checks that
// nothing is left of it.
func (s *siege) ends() {
	s.T.Helper()
	fakecluster.Until(s.T, "over", func() bool {
		s.noticesNothing()
		return s.Srv.Counts().Connections == 1
	})
	s.hostile.Client.Close()
	fakecluster.Until(s.T, "without its goroutines", func() bool { return runtime.NumGoroutine() <= s.before })
	if n := s.World.State("alice"); n.State != lease.Held {
		s.T.Errorf("alice is %+v", n)
	}
}

// logged checks the log line about the end of the connection.
func (s *siege) logged(why, who string) {
	s.T.Helper()
	if got, ok := s.log.Await(func(s string) bool { return strings.Contains(s, why) }); !ok ||
		!strings.Contains(got, "connection given up") || !strings.Contains(got, who) || !strings.Contains(got, "from=127.0.0.1:") {
		s.T.Errorf("no line says %q of %s in\n%s", why, who, got)
	}
}
