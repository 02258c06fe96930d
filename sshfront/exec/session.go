package exec

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"moniker/sshfront/exec/cmdsession"
)

// session is the chat session of an exec command. All of the command's waits (for input, the rate limit or a slow
// client) must go through the session. Otherwise the waiting command would not notice a kick or a suspended client.
type session struct {
	*cmdsession.Session
	c         command // copy of the command; its output streams keep maintaining the session while a write blocks
	suspended bool
	changed   <-chan struct{} // closed when the suspended field becomes stale
	due       time.Time       // when to call the maintain method again; zero means at the next wake-up
}

// withSession calls f with a new session that is not logged in yet, and ends the session afterwards.
func (c command) withSession(passive bool, f func(*session) error) error {
	s := &session{Session: cmdsession.New(c.Host, c.Client, passive), c: c}
	defer s.end()
	s.c.Out, s.c.Err = sessionWriter{s, c.Out}, sessionWriter{s, c.Err}
	return f(s)
}

// end logs the client out.
func (s *session) end() {
	switch cause := context.Cause(s.c.ctx); {
	case cause == errStopping:
		s.Leave("this node stops")
	case cause != nil:
		s.Leave("interrupted, or connection gone")
	default:
		s.End()
	}
}

// maintain updates the session to match the client's suspension, the node's health and the replicated state. If it
// returns an error, the command must exit.
func (s *session) maintain() (err error) {
	if s.c.ctx.Err() != nil {
		return context.Cause(s.c.ctx)
	}
	s.suspended, s.changed = s.c.Suspension()
	s.due, err = s.Keep(s.c.ctx, s.suspended)
	s.c.state.hasSession.Store(s.HasNick())
	return err
}

// ensureLoggedIn waits until the client is not suspended. It then logs the client in, unless the client already has a
// session.
func (s *session) ensureLoggedIn() error {
	for {
		s.suspended, _ = s.c.Suspension()
		if !s.suspended {
			if err := s.Open(s.c.ctx); err != nil {
				return err
			}
		}
		if err := s.maintain(); err != nil || s.HasNick() {
			return err
		}
		if s.suspended {
			s.awaitWakeUp(time.Time{})
		}
	}
}

// receiveOrWake blocks until it receives from the channel, the deadline passes, or the session's maintain method
// needs to be called. A zero deadline means no deadline.
func (s *session) receiveOrWake[T any](from <-chan T, deadline time.Time) (v T, received bool) {
	if deadline.IsZero() || (!s.due.IsZero() && s.due.Before(deadline)) {
		deadline = s.due
	}
	var timer <-chan time.Time
	if !deadline.IsZero() {
		timer = time.After(time.Until(deadline))
	}
	select {
	case v = <-from:
		return v, true
	case <-timer:
	case <-s.Wake:
	case <-s.changed:
	case <-s.c.ctx.Done():
	}
	return v, false
}

func (s *session) awaitWakeUp(deadline time.Time) { s.receiveOrWake[any](nil, deadline) }

// receive waits for a value from the channel and maintains the session in the meantime. It gives up at the deadline,
// unless the deadline is zero.
func (s *session) receive[T any](from <-chan T, deadline time.Time) (v T, received bool, err error) {
	for !received && (deadline.IsZero() || time.Now().Before(deadline)) {
		if err := s.maintain(); err != nil {
			return v, false, err
		}
		v, received = s.receiveOrWake(from, deadline)
	}
	return v, received, nil
}

// sleep waits for d and maintains the session in the meantime.
func (s *session) sleep(d time.Duration) error {
	_, _, err := s.receive[any](nil, time.Now().Add(d))
	return err
}

// sessionWriter is an io.Writer that keeps calling session.maintain while a write blocks.
type sessionWriter struct {
	s *session
	w io.Writer
}

func (k sessionWriter) Write(b []byte) (int, error) {
	if err := k.s.maintain(); err != nil {
		return 0, err
	}
	done, own := make(chan error, 1), slices.Clone(b) // the write may outlast this call
	k.s.c.Go(func() {
		_, err := k.w.Write(own)
		done <- err
	})
	failed, _, err := k.s.receive(done, time.Time{})
	if err = cmp.Or(err, failed); err != nil {
		return 0, err
	}
	return len(b), nil
}
