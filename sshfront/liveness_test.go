package sshfront

import (
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

// tap is a client's connection that can stop reading.
type tap struct {
	net.Conn
	mu     sync.Mutex
	closed chan struct{} // not nil: shut
}

func (c *tap) Read(b []byte) (int, error) {
	c.mu.Lock()
	shut := c.closed
	c.mu.Unlock()
	if shut != nil {
		<-shut
	}
	return c.Conn.Read(b)
}

func (c *tap) shut() {
	c.mu.Lock()
	c.closed = make(chan struct{})
	c.mu.Unlock()
}

func (c *tap) open() {
	c.mu.Lock()
	if c.closed != nil {
		close(c.closed)
		c.closed = nil
	}
	c.mu.Unlock()
}

// tapped is a user whose connection can be made to stop reading.
func (h *testServer) tapped(name string) (*testUser, *tap) {
	h.t.Helper()
	nc, err := h.connect()
	h.must(err)
	if tcp, ok := nc.(*net.TCPConn); ok {
		h.must(tcp.SetReadBuffer(16 << 10))
	}
	c := &tap{Conn: nc}
	sc, chans, reqs, err := ssh.NewClientConn(c, h.addr, clientConfig(name, ssh.PublicKeys(key(name))))
	h.must(err)
	client := ssh.NewClient(sc, chans, reqs)
	h.t.Cleanup(func() { c.open(); client.Close() })
	return h.open(client, true, 80, 24), c
}

func TestSlowReaderCostsOthersNothing(t *testing.T) {
	waitsInRealTime(t)
	w := newWorld(t)
	w.set(setting.LimitRoomBytes, 16<<20)
	h := startServer(t, w.n1, func(c *Config) { c.Limits.Stall = 3 * time.Second })
	slow, tap := h.tapped("slow")
	slow.sees("#lobby slow> ")
	// deaf's client answers keepalives and reads its socket, but nobody reads the
	// channel: only the bound on writes finds that out.
	deaf := h.session(h.dial("deaf", "deaf"))
	deaf.session.Stdout = nil
	unread, err := deaf.session.StdoutPipe()
	h.must(err)
	h.must(deaf.session.RequestPty("xterm", 24, 80, nil))
	h.must(deaf.session.Shell())
	_, err = unread.Read(make([]byte, 1))
	h.must(err)
	alice, bob := h.arrive("alice"), h.come("bob", "bob", false)
	alice.sees("#lobby alice> ")
	bob.sees("Here: ")
	tap.shut()
	long := strings.Repeat("0123456789abcde ", 240)
	for i := range 2000 {
		last := "line " + strconv.Itoa(i) + "."
		bob.types(long + last + "\n")
		if i%100 == 99 {
			alice.sees(last)
		}
	}
	for _, name := range []string{"slow", "deaf"} {
		until(t, name+" in grace", func() bool { return w.state(name).State == lease.Grace })
	}
	bob.types("done\n")
	alice.sees("bob  done")
}

func TestSilentClientIsDropped(t *testing.T) {
	waitsInRealTime(t)
	w := newWorld(t)
	w.set(setting.KeepaliveInterval, int64(id.Second))
	w.set(setting.KeepaliveMisses, 2)
	h := startServer(t, w.n1, nil)
	dark, tap := h.tapped("dark")
	dark.sees("#lobby dark> ")
	h.inLobby("alive")
	began := time.Now()
	tap.shut()
	until(t, "in grace", func() bool { return w.state("dark").State == lease.Grace })
	if took := time.Since(began); took > 8*time.Second { // 9 s, were it by what is usual
		t.Errorf("it took %v", took)
	}
	if n := w.state("alive"); n.State != lease.Held {
		t.Errorf("alive is %+v", n)
	}
}

// mute is a user whose client answers no request.
func (h *testServer) mute(name string) *testUser {
	h.t.Helper()
	nc, err := h.connect()
	h.must(err)
	sc, chans, _, err := ssh.NewClientConn(nc, h.addr, clientConfig(name, ssh.PublicKeys(key(name))))
	h.must(err)
	none := make(chan *ssh.Request)
	client := ssh.NewClient(sc, chans, none)
	h.t.Cleanup(func() { client.Close(); close(none) })
	return h.open(client, true, 80, 24)
}

func TestTypingIsProofOfLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.set(setting.KeepaliveInterval, int64(id.Second))
		w.set(setting.KeepaliveMisses, 2)
		h := startServer(t, w.n1, nil)
		mute := h.mute("mute")
		mute.sees("#lobby mute> ")
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for began := time.Now(); time.Since(began) < 5*time.Second; <-tick.C {
			mute.types("x")
		}
		if n := w.state("mute"); n.State != lease.Held {
			t.Fatalf("dropped while typing: %+v", n)
		}
		until(t, "in grace", func() bool { return w.state("mute").State == lease.Grace })
	})
}

// What was written into a dead connection is unread.
func TestReadIsWhatWasWrittenBeforeProofOfLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.set(setting.KeepaliveInterval, int64(id.Second/2))
		w.set(setting.KeepaliveMisses, 4)
		h := startServer(t, w.n1, nil)
		alice, tap := h.tapped("alice")
		alice.sees("#lobby alice> ")
		bob := h.arrive("bob")
		alice.sees("--  bob joined")
		bob.types("seen\r")
		alice.sees("bob  seen")
		alice.types("x\x7f") // proof of life after it
		until(t, "read", func() bool { return len(readOf(h, "alice")) > 0 })
		seen := readOf(h, "alice")[0]
		tap.shut()
		bob.types("unseen\r")
		bob.sees("bob  unseen")
		until(t, "in grace", func() bool { return w.state("alice").State == lease.Grace })
		w.n1.View(func(st *fsm.State) {
			at := st.Rooms().ReadAt(room.Participant{Place: room.Lobby, Who: idOf("alice")})
			missed := st.History().After(room.Lobby, at)
			if at != seen || len(missed) != 1 || missed[0].Text != "unseen" {
				t.Errorf("read up to %v, want %v; missed %v", at, seen, missed)
			}
		})
	})
}

// readOf returns how far the seats of a user say that they have read the lobby.
func readOf(h *testServer, name string) []id.Event {
	h.w.mu.RLock()
	seats := h.w.seats
	h.w.mu.RUnlock()
	var at []id.Event
	for _, s := range seats {
		s.mu.Lock()
		if e, ok := s.reads[room.Lobby]; ok && s.who == idOf(name) {
			at = append(at, e)
		}
		s.mu.Unlock()
	}
	return at
}

func TestStoppingServerTellsAndDetaches(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice, nobody := h.arrive("alice"), h.come("no name", "bob", true)
	alice.sees("#lobby alice> ")
	nobody.sees("Another name: ")
	idle, err := h.connect()
	h.must(err)
	defer idle.Close()
	alice.types("half a line")
	alice.sees("half a line")
	began := time.Now()
	if err := h.stop(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > 3*time.Second {
		t.Errorf("stopping took %v", took)
	}
	alice.sees("--  n1 is stopping. alice stays yours for at least 10 min. Through")
	alice.sees("ssh -p 2202 alice@127.0.0.1")
	alice.sees("Not sent: half a line")
	if exit := alice.ends(); exit != 255 {
		t.Errorf("exit %d, and a script that connects again would not", exit)
	}
	if n := w.state("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
}

func TestStoppingServerDoesNotWaitForAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		h := startServer(t, w.n1, func(c *Config) { c.Limits.Goodbye = 200 * time.Millisecond })
		h.inLobby("alice")
		w.hold() // no majority
		began := time.Now()
		if err := h.stop(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("stopping took %v", took)
		}
		w.release()
		if n := w.state("alice"); n.State != lease.Grace {
			t.Errorf("alice is %+v: the Detach was not proposed", n)
		}
	})
}
