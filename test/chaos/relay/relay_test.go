package relay

import (
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// recordingConn is a connection through a relay that records the data arriving at its far end.
type recordingConn struct {
	net.Conn
	mu      sync.Mutex
	arrived []byte
	ended   bool
}

func dial(t *testing.T, r *Relay, addr string) *recordingConn {
	near, far := net.Pipe()
	w := &recordingConn{Conn: r.Wrap(near, addr)}
	t.Cleanup(func() { near.Close() })
	go func() {
		for buf := make([]byte, 100); ; {
			n, err := far.Read(buf)
			w.mu.Lock()
			w.arrived, w.ended = append(w.arrived, buf[:n]...), err != nil
			w.mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	return w
}

// writeAndCheck writes a burst, waits for a minute, and compares all data received so far with want.
func (c *recordingConn) writeAndCheck(t *testing.T, want string, wantEnd bool, burst ...string) {
	t.Helper()
	for _, text := range burst {
		if _, err := io.WriteString(c, text); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(time.Minute)
	c.mu.Lock()
	defer c.mu.Unlock()
	if string(c.arrived) != want || c.ended != wantEnd {
		t.Errorf("%q has arrived (ended: %v), not %q (ended: %v)", c.arrived, c.ended, want, wantEnd)
	}
}

func newRelayWithRequest(t *testing.T, o HoldRequest) (r *Relay, path string) {
	path = filepath.Join(t.TempDir(), "order")
	if err := o.Publish(path); err != nil {
		t.Fatal(err)
	}
	r = New(path, "n1")
	r.readRequest()
	return r, path
}

func TestRelayDelaysOnlyFirstMatchingConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, path := newRelayWithRequest(t, HoldRequest{To: "n2", Bytes: 4, Skip: 1})
		late, second, elsewhere := dial(t, r, "n2"), dial(t, r, "n2"), dial(t, r, "n3")
		elsewhere.writeAndCheck(t, "large", false, "large")
		late.writeAndCheck(t, "a", false, "a")
		late.writeAndCheck(t, "askip", false, "skip")
		late.SetDeadline(time.Now().Add(time.Second))
		late.writeAndCheck(t, "askip", false, "he", "ld")
		second.writeAndCheck(t, "large", false, "large")
		late.SetWriteDeadline(time.Now())
		late.Close()
		late.writeAndCheck(t, "askip", false)
		if got := Release(path); got != "n1" {
			t.Errorf("the holder is %q", got)
		}
		late.writeAndCheck(t, "askipheld", true)
	})
}

func TestRelayCanHoldBackSecondHalfOfBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, path := newRelayWithRequest(t, HoldRequest{To: "n2", Halfway: true})
		w := dial(t, r, "n2")
		w.writeAndCheck(t, "ab", false, "a", "b", "c", "d")
		w.writeAndCheck(t, "ab", false, "e")
		Release(path)
		w.writeAndCheck(t, "abcde", false)
	})
}

func TestRelayDelaysNoDataAfterDelayRequestIsWithdrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, path := newRelayWithRequest(t, HoldRequest{To: "n2"})
		if got := Release(path); got != "" {
			t.Errorf("the holder is %q", got)
		}
		dial(t, r, "n2").writeAndCheck(t, "a", false, "a")
	})
}
