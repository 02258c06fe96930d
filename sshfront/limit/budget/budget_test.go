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

// fakeClient is an account with a fake socket. Reads always return data, and writes block on the writable channel.
type fakeClient struct {
	net.Conn
	*Account
	writable chan struct{}
	evicted  []Reason
}

func newFakeClient(n *Pool) *fakeClient {
	c := &fakeClient{writable: make(chan struct{})}
	c.Account = n.Open(func(reason Reason, _ int64) { c.evicted = append(c.evicted, reason) })
	return c
}

func (c *fakeClient) Read(b []byte) (int, error)  { return len(b), nil }
func (c *fakeClient) Write(b []byte) (int, error) { <-c.writable; return len(b), nil }
func (c *fakeClient) Close() error                { c.Account.Close(); return nil }

// sendBytes simulates the SSH library reading n bytes from the socket.
func (c *fakeClient) sendBytes(n int) {
	for buf := make([]byte, 1024); n > 0; n -= len(buf) {
		_, _ = c.WrapConn(c).Read(buf)
	}
}

// idleForThreeCheckPeriods lets checkPeriod elapse three times, and sends one small packet each time.
func (c *fakeClient) idleForThreeCheckPeriods() {
	for range 3 {
		time.Sleep(checkPeriod)
		c.sendBytes(1)
	}
}

func TestConnectionUsingMostMemoryIsEvicted(t *testing.T) {
	n := NewPool(10 * mib)
	var light []*fakeClient
	for range 10_000 {
		light = append(light, newFakeClient(n))
		light[len(light)-1].Charge(Allowance)
	}
	large, small := newFakeClient(n), newFakeClient(n)
	large.Charge(Allowance + 8*mib)
	small.Charge(Allowance + 2*mib)
	if len(large.evicted) > 0 || n.Used() != 10*mib {
		t.Fatalf("within the budget: %v at %d bytes", large.evicted, n.Used())
	}
	small.Charge(1)
	small.Charge(1)
	if len(large.evicted) != 1 || large.evicted[0] != NodeFull || len(small.evicted) > 0 {
		t.Errorf("the large account has %v, the small one %v", large.evicted, small.evicted)
	}
	large.EndEviction()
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
	small.Charge(mib)
	if n.Used() != 0 || len(n.shares) != 0 {
		t.Errorf("%d bytes and %d accounts are left", n.Used(), len(n.shares))
	}
}

func TestConnectionIsEvictedWhenItExceedsItsMemoryLimit(t *testing.T) {
	c := newFakeClient(NewPool(1 << 40))
	c.Charge(MaxConnection)
	if len(c.evicted) > 0 {
		t.Fatal("it is evicted at its limit")
	}
	c.Charge(1)
	if len(c.evicted) != 1 || c.evicted[0] != ConnectionFull {
		t.Errorf("evicted for %v", c.evicted)
	}
}

func TestMemoryForLargePacketStaysChargedToConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewPool(1 << 40)
		c := newFakeClient(n)
		_, _ = c.WrapConn(c).Read(make([]byte, 256<<10))
		c.idleForThreeCheckPeriods()
		if n.Used() < 4*mib {
			t.Errorf("%d bytes", n.Used())
		}
	})
}

func TestReadsBlockUntilEvictedConnectionsFreeMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewPool(10 * mib)
		evicted, heavy, light := newFakeClient(n), newFakeClient(n), newFakeClient(n)
		evicted.Charge(Allowance + 11*mib)
		heavy.Charge(Allowance + mib)
		light.sendBytes(10 << 10)
		done := make(chan struct{}, 2)
		go func() { heavy.sendBytes(1); done <- struct{}{} }()
		go func() { evicted.sendBytes(5 * mib); done <- struct{}{} }()
		synctest.Wait()
		if len(done) > 0 || n.Used() > 13*mib+64<<10 {
			t.Fatalf("%d accounts read on, up to %d bytes", len(done), n.Used())
		}
		evicted.Charge(-11 * mib)
		<-done
		<-done
	})
}

// The bytes of packet headers and requests are read from the socket but never from an Input. The account cannot
// distinguish them from queued data, so they stay charged until all queues have been empty.
func TestPacketOverheadStaysChargedUntilAllQueuesAreEmpty(t *testing.T) {
	for name, c := range map[string]struct {
		unread, stuck bool
	}{"every input is read": {}, "an input is not read": {unread: true}, "a write is stuck": {stuck: true}} {
		synctest.Test(t, func(t *testing.T) {
			n := NewPool(1 << 40)
			cl := newFakeClient(n)
			defer close(cl.writable)
			r, w := io.Pipe()
			defer w.Close()
			go cl.NewInput(r).Discard()
			if c.unread {
				cl.NewInput(r)
			}
			if c.stuck {
				go cl.WrapConn(cl).Write(nil)
			}
			synctest.Wait()
			cl.sendBytes(4 * mib)
			time.Sleep(checkPeriod)
			cl.sendBytes(1)
			if n.Used() < 5*mib {
				t.Errorf("%s: only %d bytes count, although a reader may be about to wake", name, n.Used())
			}
			cl.idleForThreeCheckPeriods()
			if (n.Used() > 0) != (c.unread || c.stuck) {
				t.Errorf("%s: %d bytes count", name, n.Used())
			}
		})
	}
}

func TestDiscardReleasesQueuedBytesAndFailsReads(t *testing.T) {
	n := NewPool(1 << 40)
	c := newFakeClient(n)
	in := c.NewInput(io.LimitReader(c, 4*mib))
	c.sendBytes(4 * mib)
	if _, err := in.Read(make([]byte, 2*mib)); err != nil || !in.IsBacklogged() || n.Used() < 2*mib || n.Used() > 3*mib {
		t.Fatalf("after half of it: %v, behind %v, %d bytes", err, in.IsBacklogged(), n.Used())
	}
	in.Discard()
	if _, err := in.Read(make([]byte, 1)); !errors.Is(err, io.ErrClosedPipe) || n.Used() != 0 {
		t.Errorf("after Discard: %v, %d bytes", err, n.Used())
	}
}
