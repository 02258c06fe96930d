package accept

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// flakyListener is a listener whose Accept fails a given number of times, and then returns a connection or
// net.ErrClosed.
type flakyListener struct {
	fails  int
	closed bool
}

func (l *flakyListener) Accept() (net.Conn, error) {
	switch {
	case l.fails > 0:
		l.fails--
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	case l.closed:
		return nil, &net.OpError{Op: "accept", Err: net.ErrClosed}
	}
	conn, _ := net.Pipe()
	return conn, nil
}

func (l *flakyListener) Close() error   { return nil }
func (l *flakyListener) Addr() net.Addr { return &net.UnixAddr{} }

func TestFailedAcceptIsRetriedUntilItSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fails = 20
		began := time.Now()
		conn, err := Next(t.Context(), &flakyListener{fails: fails})
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		if took := time.Since(began); took > fails*maxBackoff || took < 10*maxBackoff {
			t.Errorf("%d tries took %s", fails, took)
		}
	})
}

func TestAcceptRetriesStopOnClosedListenerOrCanceledContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, err := Next(t.Context(), &flakyListener{fails: 1, closed: true}); !errors.Is(err, net.ErrClosed) {
			t.Errorf("closed: %v", err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)
		if _, err := Next(ctx, &flakyListener{fails: 1 << 20}); !errors.Is(err, syscall.EMFILE) {
			t.Errorf("cancelled: %v", err)
		}
	})
}
