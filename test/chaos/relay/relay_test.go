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

// wire is a connection through a relay, and what has arrived at its far end.
type wire struct {
	net.Conn
	mu      sync.Mutex
	arrived []byte
	ended   bool
}

func dial(t *testing.T, r *Relay, addr string) *wire {
	near, far := net.Pipe()
	w := &wire{Conn: r.Wrap(near, addr)}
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

// check writes a burst, waits for a minute, and compares all that has arrived.
func (w *wire) check(t *testing.T, want string, wantEnd bool, burst ...string) {
	t.Helper()
	for _, text := range burst {
		if _, err := io.WriteString(w, text); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(time.Minute)
	w.mu.Lock()
	defer w.mu.Unlock()
	if string(w.arrived) != want || w.ended != wantEnd {
		t.Errorf("%q has arrived (ended: %v), not %q (ended: %v)", w.arrived, w.ended, want, wantEnd)
	}
}

func ordered(t *testing.T, o Order) (r *Relay, path string) {
	path = filepath.Join(t.TempDir(), "order")
	if err := o.Place(path); err != nil {
		t.Fatal(err)
	}
	r = New(path, "n1")
	r.readOrder()
	return r, path
}

func TestOneConnectionIsLateWhileOthersFlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, path := ordered(t, Order{To: "n2", Bytes: 4, Skip: 1})
		late, second, elsewhere := dial(t, r, "n2"), dial(t, r, "n2"), dial(t, r, "n3")
		elsewhere.check(t, "large", false, "large")
		late.check(t, "a", false, "a")
		late.check(t, "askip", false, "skip")
		late.SetDeadline(time.Now().Add(time.Second))
		late.check(t, "askip", false, "he", "ld")
		second.check(t, "large", false, "large")
		late.SetWriteDeadline(time.Now())
		late.Close()
		late.check(t, "askip", false)
		if got := Release(path); got != "n1" {
			t.Errorf("the holder is %q", got)
		}
		late.check(t, "askipheld", true)
	})
}

func TestStreamStallsHalfway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, path := ordered(t, Order{To: "n2", Halfway: true})
		w := dial(t, r, "n2")
		w.check(t, "ab", false, "a", "b", "c", "d")
		w.check(t, "ab", false, "e")
		Release(path)
		w.check(t, "abcde", false)
	})
}

func TestWithdrawnOrderHoldsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, path := ordered(t, Order{To: "n2"})
		if got := Release(path); got != "" {
			t.Errorf("the holder is %q", got)
		}
		dial(t, r, "n2").check(t, "a", false, "a")
	})
}
