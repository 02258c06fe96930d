package transport

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestOldestHandshakeIsClosedWhenAllSlotsAreTaken(t *testing.T) {
	slots := handshakeSlots{limit: 2}
	var ends []net.Conn
	for range 3 {
		ours, theirs := net.Pipe()
		defer theirs.Close()
		defer ours.Close()
		if _, ok := slots.acquire(ours); !ok {
			t.Fatal("the slots are closed")
		}
		ends = append(ends, theirs)
	}
	if slots.conns.Len() != 2 {
		t.Errorf("%d connections use the 2 slots", slots.conns.Len())
	}
	for i, end := range ends {
		_ = end.SetReadDeadline(time.Now())
		_, err := end.Read(make([]byte, 1))
		if open := errors.Is(err, os.ErrDeadlineExceeded); open != (i > 0) {
			t.Errorf("connection %d is open: %v", i+1, open)
		}
	}
}

// A member may keep sending pings but never read. The connection then looks alive, so only the write timeout can
// detect the problem.
func TestWriteTimesOutIfPeerNeverReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer theirs.Close()
		defer ours.Close()
		o := newWriteBuffer(1 << 10)
		if err := o.put(t.Context(), []byte("a frame")); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		err := o.writeTo(ours, nil)
		if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took != silenceTimeout {
			t.Errorf("the write ended after %v with %v", took, err)
		}
	})
}
