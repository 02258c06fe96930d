package budget

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

// client is an account whose socket always has data, and whose writes wait for room.
type client struct {
	net.Conn
	*Account
	room    chan struct{}
	evicted []Reason
}

func open(n *Node) *client {
	c := &client{room: make(chan struct{})}
	c.Account = n.Open(func(why Reason, _ int64) { c.evicted = append(c.evicted, why) })
	return c
}

func (c *client) Read(b []byte) (int, error)  { return len(b), nil }
func (c *client) Write(b []byte) (int, error) { <-c.room; return len(b), nil }
func (c *client) Close() error                { c.Account.Close(); return nil }

// sends has the library read n bytes.
func (c *client) sends(n int) {
	for buf := make([]byte, 1024); n > 0; n -= len(buf) {
		_, _ = c.Socket(c).Read(buf)
	}
}

// rests lets three periods pass, with a small packet in each.
func (c *client) rests() {
	for range 3 {
		time.Sleep(period)
		c.sends(1)
	}
}

func TestAccountThatHoldsMostIsEvicted(t *testing.T) {
	n := NewNode(10 * mib)
	var light []*client
	for range 10_000 {
		light = append(light, open(n))
		light[len(light)-1].Keep(Allowance)
	}
	large, small := open(n), open(n)
	large.Keep(Allowance + 8*mib)
	small.Keep(Allowance + 2*mib)
	if len(large.evicted) > 0 || n.Used() != 10*mib {
		t.Fatalf("within the budget: %v at %d bytes", large.evicted, n.Used())
	}
	small.Keep(1)
	small.Keep(1)
	if len(large.evicted) != 1 || large.evicted[0] != NodeFull || len(small.evicted) > 0 {
		t.Errorf("the large account has %v, the small one %v", large.evicted, small.evicted)
	}
	large.Pardon()
	if len(large.evicted) != 2 {
		t.Error("an account that gave nothing back is not evicted again")
	}
	for _, c := range light {
		if len(c.evicted) > 0 {
			t.Fatal("an account within its allowance is evicted")
		}
	}
	large.Close()
	small.Close()
	small.Keep(mib)
	if n.Used() != 0 || len(n.shares) != 0 {
		t.Errorf("%d bytes and %d accounts are left", n.Used(), len(n.shares))
	}
}

func TestConnectionHasItsOwnLimit(t *testing.T) {
	c := open(NewNode(1 << 40))
	c.Keep(MaxConnection)
	if len(c.evicted) > 0 {
		t.Fatal("it is evicted at its limit")
	}
	c.Keep(1)
	if len(c.evicted) != 1 || c.evicted[0] != ConnectionFull {
		t.Errorf("evicted for %v", c.evicted)
	}
}

func TestLargePacketStaysCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNode(1 << 40)
		c := open(n)
		_, _ = c.Socket(c).Read(make([]byte, 256<<10))
		c.rests()
		if n.Used() < 4*mib {
			t.Errorf("%d bytes", n.Used())
		}
	})
}

func TestReadsWaitWhileEvictedAccountsHoldTooMuch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNode(10 * mib)
		evicted, heavy, light := open(n), open(n), open(n)
		evicted.Keep(Allowance + 11*mib)
		heavy.Keep(Allowance + mib)
		light.sends(10 << 10)
		done := make(chan struct{}, 2)
		go func() { heavy.sends(1); done <- struct{}{} }()
		go func() { evicted.sends(5 * mib); done <- struct{}{} }()
		synctest.Wait()
		if len(done) > 0 || n.Used() > 13*mib+64<<10 {
			t.Fatalf("%d accounts read on, up to %d bytes", len(done), n.Used())
		}
		evicted.Keep(-11 * mib)
		<-done
		<-done
	})
}

// Headers and requests pass the socket and never come out of an Input.
func TestBytesAreForgottenOnlyWhenNoQueueCanHaveThem(t *testing.T) {
	for name, c := range map[string]struct {
		unread, stuck bool
	}{"every input is read": {}, "an input is not read": {unread: true}, "a write is stuck": {stuck: true}} {
		synctest.Test(t, func(t *testing.T) {
			n := NewNode(1 << 40)
			cl := open(n)
			defer close(cl.room)
			r, w := io.Pipe()
			defer w.Close()
			go cl.Input(r).Discard()
			if c.unread {
				cl.Input(r)
			}
			if c.stuck {
				go cl.Socket(cl).Write(nil)
			}
			synctest.Wait()
			cl.sends(4 * mib)
			time.Sleep(period)
			cl.sends(1)
			if n.Used() < 5*mib {
				t.Errorf("%s: only %d bytes count, although a reader may be about to wake", name, n.Used())
			}
			cl.rests()
			if (n.Used() > 0) != (c.unread || c.stuck) {
				t.Errorf("%s: %d bytes count", name, n.Used())
			}
		})
	}
}

func TestDiscardFreesAStreamAndEndsItsReader(t *testing.T) {
	n := NewNode(1 << 40)
	c := open(n)
	in := c.Input(io.LimitReader(c, 4*mib))
	c.sends(4 * mib)
	if _, err := in.Read(make([]byte, 2*mib)); err != nil || !in.Behind() || n.Used() < 2*mib || n.Used() > 3*mib {
		t.Fatalf("after half of it: %v, behind %v, %d bytes", err, in.Behind(), n.Used())
	}
	in.Discard()
	if _, err := in.Read(make([]byte, 1)); !errors.Is(err, io.ErrClosedPipe) || n.Used() != 0 {
		t.Errorf("after Discard: %v, %d bytes", err, n.Used())
	}
}
