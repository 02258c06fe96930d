package cli

import (
	"context"
	"fmt"
	"io"
	"time"
)

type progressDelayKey struct{}

// WithProgressDelay returns a context that sets how long ProgressContext waits before its first line.
// Tests use it so that their output does not depend on the speed of the machine. delay must be positive.
func WithProgressDelay(ctx context.Context, delay time.Duration) context.Context {
	return context.WithValue(ctx, progressDelayKey{}, delay)
}

// ProgressContext writes the result of status to w at doubling intervals until stop is called, even if ctx is
// canceled. The first interval is one second, unless WithProgressDelay has set another. status runs in a separate
// goroutine, and stop waits for that goroutine to exit.
func ProgressContext(ctx context.Context, w io.Writer, status func() string) (stop func()) {
	delay, ok := ctx.Value(progressDelayKey{}).(time.Duration)
	if !ok {
		delay = time.Second
	}
	over, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for wait := delay; ; wait *= 2 {
			next := time.NewTimer(wait)
			select {
			case <-next.C:
				fmt.Fprintln(w, status())
			case <-over:
				next.Stop()
				return
			}
		}
	}()
	return func() {
		close(over)
		<-ended
	}
}
