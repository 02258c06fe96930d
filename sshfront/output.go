package sshfront

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"
)

const (
	maxWrite   = 32 << 10    // bytes of one write, so that a slow reader does not look stuck
	stuckCheck = time.Second // how often a write that does not end is looked at
)

var errAbandoned = errors.New("the client does not read")

// output writes to the channel of a command or a bot. The SSH library cannot interrupt a write, so
// each write has a goroutine, which output abandons when the write is stuck. That ends only this
// channel. The goroutine ends when the client closes the channel, or with the connection.
type output struct {
	h     *channel
	stuck func(began time.Time) bool // reports whether to abandon a write that has not ended
	mu    sync.Mutex                 // is held during a write to either stream
	ended bool                       // the program has ended, so its pending write must not begin
}

// commandOutput lets the reader of a command rest, for hours if it likes, until ctx ends.
func (h *channel) commandOutput(ctx context.Context) *output {
	return &output{h: h, stuck: func(began time.Time) bool { return ctx.Err() != nil && h.conn.stalled(began) }}
}

// botOutput does not wait for a bot that is suspended, because a bot connects again by itself.
func (h *channel) botOutput() *output {
	return &output{h: h, stuck: func(began time.Time) bool { return h.conn.suspended.Load() || h.conn.stalled(began) }}
}

// stalled reports whether a write has taken too long by the client's fault.
func (c *conn) stalled(began time.Time) bool {
	return time.Since(began) >= c.srv.Limits.Stall && c.mayBeStuck()
}

// write writes b, which the caller must not change after an error.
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
	check := time.NewTicker(min(stuckCheck, h.conn.srv.Limits.Stall))
	defer check.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-check.C:
		}
		if o.stuck(began) {
			h.abandoned.Store(true)
			h.conn.srv.Logger.Info("channel closed", "why", string(stuckWrite), "who", h.conn.key, "from", h.conn.net.RemoteAddr())
			return errAbandoned
		}
	}
}

// end waits for a write that is pending when a program ends, and returns its exit status. That is not 0
// if some of its output is lost.
func (o *output) end(exit int) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ended = true
	if exit == 0 && o.h.abandoned.Load() {
		return 1
	}
	return exit
}

// outputStream is stdout or stderr of an output. It ends lines by CR LF for a terminal.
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
		if err := s.write(s.w, s.encode(b[done:done+n])); err != nil {
			return done, err
		}
		done += n
	}
	return len(b), nil
}

// encode returns the bytes to send for b. They are a copy, because an abandoned write keeps them.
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
