package sshfront_test

import (
	"net"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// smallBufferListener gives its connections a small send buffer, so that writes to a client that does not read block
// quickly. The server then detects the stuck write before TCP ends the connection, which happens after 3 s of zero
// window.
type smallBufferListener struct{ net.Listener }

func (l smallBufferListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return nc, nc.(*net.TCPConn).SetWriteBuffer(16 << 10)
}

// hostileFixture is a server with one well-behaved user and one hostile client.
type hostileFixture struct {
	*fronttest.Server
	alice   *fronttest.User
	hostile *fronttest.User
	link    fronttest.Link
	log     *fake.Tape
	before  int // goroutine count before the hostile client connected
	lines   int
	waits   int // number of alice's messages that took more than a second
}

func newHostileFixture(t *testing.T, change func(*sshfront.Config), client func(*ssh.ClientConfig)) *hostileFixture {
	w := fakecluster.New(t)
	w.Set(setting.KeepaliveInterval, int64(id.Second))
	w.Set(setting.KeepaliveMisses, 2)
	w.Set(setting.KeepaliveHold, 0)
	w.Set(setting.LimitRoomBytes, 16<<20)
	w.Set(setting.RateLines, 600_000)
	w.Set(setting.RateBurst, 10_000)
	s := &hostileFixture{log: &fake.Tape{}}
	s.Server = fronttest.StartServerOnListener(t, smallBufferListener{fronttest.Listen(t)}, w.N1, func(c *sshfront.Config) {
		c.Limits.Stall, c.Limits.Handshake = 3*time.Second, 3*time.Second
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: s.log, Level: hclog.Info})
		if change != nil {
			change(c)
		}
	})
	s.alice = s.LogInWithKey("alice", "alice", false)
	s.alice.WaitForText("Here: ")
	s.before = runtime.NumGoroutine()
	nc, err := net.Dial("tcp", s.Addr)
	s.Must(err)
	s.Must(nc.(*net.TCPConn).SetReadBuffer(16 << 10))
	conf := testkey.Login("mallory", "mallory")
	if client != nil {
		client(conf)
	}
	s.hostile = s.NewSession(s.MustHandshake(s.link.Wrap(nc), conf))
	return s
}

// startHostileSession opens a terminal on the hostile connection, as a normal client would.
func (f *hostileFixture) startHostileSession() {
	f.T.Helper()
	f.Must(f.hostile.Session.RequestPty("xterm", 24, 80, nil))
	f.Must(f.hostile.Session.Shell())
	f.hostile.WaitForText("#lobby mallory> ")
}

// assertAliceUnaffected checks that a message from alice is committed within a second. It tolerates a few delays
// caused by a busy machine.
func (f *hostileFixture) assertAliceUnaffected() {
	f.T.Helper()
	f.lines++
	line, began := "line "+strconv.Itoa(f.lines)+".", time.Now()
	f.alice.Type(line + "\n")
	f.alice.WaitForText("alice  " + line)
	took := time.Since(began)
	if took > time.Second {
		f.waits++
	}
	if f.waits > 3 && !long.Race || took > maxLoginTime() {
		f.T.Errorf("alice waited %v, and %d times for more than a second", took, f.waits)
	}
}

// waitForHostileDisconnect waits until the hostile connection is closed, while alice keeps posting. It then checks
// that no goroutines leaked.
func (f *hostileFixture) waitForHostileDisconnect() {
	f.T.Helper()
	fakecluster.WaitUntil(f.T, "over", func() bool {
		f.assertAliceUnaffected()
		return f.Srv.Counts().Connections == 1
	})
	f.hostile.Client.Close()
	fakecluster.WaitUntil(f.T, "without its goroutines", func() bool { return runtime.NumGoroutine() <= f.before })
	if n := f.Cluster.NickStatus("alice"); n.State != lease.Held {
		f.T.Errorf("alice is %+v", n)
	}
}

// assertDropLogged checks the log line about the end of the connection.
func (f *hostileFixture) assertDropLogged(reason, who string) {
	f.T.Helper()
	if got, ok := f.log.Await(func(s string) bool { return strings.Contains(s, reason) }); !ok ||
		!strings.Contains(got, "connection given up") || !strings.Contains(got, who) || !strings.Contains(got, "from=127.0.0.1:") {
		f.T.Errorf("no line says %q of %s in\n%s", reason, who, got)
	}
}
