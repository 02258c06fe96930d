package sshfront

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"
)

const (
	maxWrite           = 32 << 10    // max bytes per write, so that a slow reader does not look stuck
	stuckCheckInterval = time.Second // how often a blocked write is checked
)

var errAbandoned = errors.New("the client does not read")

// output writes to the channel of a command or a bot. The SSH library cannot interrupt a write, so each write runs in
// its own goroutine, which is abandoned if the write gets stuck. Abandoning a write ends the channel but not the
// connection. The goroutine exits when the client closes the channel or the connection ends.
type output struct {
	h       *channel
	isStuck func(began time.Time) bool // reports whether to abandon a blocked write
	mu      sync.Mutex                 // held during a write to stdout or stderr
	ended   bool                       // the command or bot has exited, so no further write may start

	ignoresErrors bool // the command continues if its output cannot be delivered
}

// commandOutput returns the output for a command. A write may block indefinitely, and is abandoned only after ctx has
// ended.
func (h *channel) commandOutput(ctx context.Context) *output {
	return &output{h: h, isStuck: func(began time.Time) bool { return ctx.Err() != nil && h.conn.isWriteStalled(began) }}
}

// botOutput returns the output for a bot. A write is abandoned when it stalls or when the client is suspended.
// Waiting longer is unnecessary, because a bot reconnects by itself.
func (h *channel) botOutput() *output {
	return &output{h: h, isStuck: func(began time.Time) bool { return h.conn.suspended.Load() || h.conn.isWriteStalled(began) }}
}

// isWriteStalled reports whether a write has been blocked for Limits.Stall because the client is not reading.
func (c *conn) isWriteStalled(began time.Time) bool {
	return time.Since(began) >= c.srv.Limits.Stall && c.isExpectedToRead()
}

// write writes b to w. The caller must not modify b after an error, because an abandoned write may still be using it.
func (o *output) write(w io.Writer, b []byte) error {
	h := o.h
	if o.ended || h.abandoned.Load() {
		return errAbandoned
	}
	began, done := time.Now(), make(chan error, 1)
	h.wg.Go(func() {
		_, err := w.Write(b)
		done <- err
	})
	check := time.NewTicker(min(stuckCheckInterval, h.conn.srv.Limits.Stall))
	defer check.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-check.C:
		}
		if o.isStuck(began) {
			h.abandoned.Store(true)
			h.conn.srv.Logger.Info("channel closed", "why", string(dropStuckWrite), "who", h.conn.key, "from", h.conn.net.RemoteAddr())
			return errAbandoned
		}
	}
}

// finish waits for any pending write after a command or bot has exited, and returns the exit status to send. The
// status is non-zero if any output was lost.
func (o *output) finish(exit int) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ended = true
	if exit == 0 && o.h.abandoned.Load() {
		return 1
	}
	return exit
}

// outputStream is the stdout or stderr stream of an output. It converts LF to CR LF for a terminal.
type outputStream struct {
	*output
	w    io.Writer
	last byte
}

func (o *output) stream(w io.Writer) *outputStream { return &outputStream{output: o, w: w} }

func (s *outputStream) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for done := 0; done < len(b); {
		n := min(len(b)-done, maxWrite)
		if err := s.write(s.w, s.encode(b[done:done+n])); err != nil && !s.ignoresErrors {
			return done, err
		}
		done += n
	}
	return len(b), nil
}

// encode returns the bytes to send for b. The result is always a copy, because an abandoned write retains its buffer.
func (s *outputStream) encode(b []byte) []byte {
	out := make([]byte, 0, len(b)+8)
	if !s.h.term.PTY {
		return append(out, b...)
	}
	for _, c := range b {
		if c == '\n' && s.last != '\r' {
			out = append(out, '\r')
		}
		out = append(out, c)
		s.last = c
	}
	return out
}
