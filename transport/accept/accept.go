// Package accept retries a listener's Accept after temporary errors, such as running out of file descriptors.
package accept

import (
	"context"
	"errors"
	"net"
	"time"
)

const (
	minBackoff = 5 * time.Millisecond
	maxBackoff = time.Second
)

// Next accepts the next connection on l. After an error, such as too many open files, it retries with exponential
// backoff. It returns an error only if l is closed or ctx is done.
func Next(ctx context.Context, l net.Listener) (net.Conn, error) {
	for pause := minBackoff; ; pause = min(2*pause, maxBackoff) {
		conn, err := l.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) || ctx.Err() != nil {
			return conn, err
		}
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return nil, err
		}
	}
}
