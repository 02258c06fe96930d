package exec

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"moniker/sshfront/internal/host"
)

// session is the session of a command. A command waits for input, for the rate limit and for its
// reader only through it, so that a kick or a suspended client is noticed in each of these waits.
type session struct {
	*host.CommandSession
	c         command // with streams that keep the session while a write blocks
	suspended bool
	changed   <-chan struct{} // is closed when suspended is out of date
	due       time.Time       // when to call keep again; zero: at the next wake-up
}

// withSession runs f with a session that is not open yet, and ends that afterwards.
func (c command) withSession(passive bool, f func(*session) error) error {
	s := &session{CommandSession: c.Client.NewCommandSession(passive), c: c}
	defer s.end()
	s.c.Out, s.c.Err = keepingWriter{s, c.Out}, keepingWriter{s, c.Err}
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

// keep makes the session follow the client, the node and the state. An error ends the command.
func (s *session) keep() (err error) {
	if s.c.ctx.Err() != nil {
		return context.Cause(s.c.ctx)
	}
	s.suspended, s.changed = s.c.Suspension()
	s.due, err = s.Keep(s.c.ctx, s.suspended)
	s.c.state.hasSession.Store(s.Named())
	return err
}

// open waits for a suspended client, and logs it in if it has no session.
func (s *session) open() error {
	for {
		s.suspended, _ = s.c.Suspension()
		if !s.suspended {
			if err := s.Open(s.c.ctx); err != nil {
				return err
			}
		}
		if err := s.keep(); err != nil || s.Named() {
			return err
		}
		if s.suspended {
			s.rest(time.Time{})
		}
	}
}

// restOn blocks until keep is due, until a time that is not zero, or until it receives from a channel.
func restOn[T any](s *session, from <-chan T, until time.Time) (v T, received bool) {
	if until.IsZero() || (!s.due.IsZero() && s.due.Before(until)) {
		until = s.due
	}
	var timer <-chan time.Time
	if !until.IsZero() {
		timer = time.After(time.Until(until))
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

func (s *session) rest(until time.Time) { restOn[any](s, nil, until) }

// receive keeps the session until it receives from a channel, or until a time that is not zero.
func receive[T any](s *session, from <-chan T, until time.Time) (v T, received bool, err error) {
	for !received && (until.IsZero() || time.Now().Before(until)) {
		if err := s.keep(); err != nil {
			return v, false, err
		}
		v, received = restOn(s, from, until)
	}
	return v, received, nil
}

// sleep keeps the session for a time.
func (s *session) sleep(d time.Duration) error {
	_, _, err := receive[any](s, nil, time.Now().Add(d))
	return err
}

// keepingWriter keeps a session while a write blocks.
type keepingWriter struct {
	s *session
	w io.Writer
}

func (k keepingWriter) Write(b []byte) (int, error) {
	if err := k.s.keep(); err != nil {
		return 0, err
	}
	done, own := make(chan error, 1), slices.Clone(b) // the write may outlast this call
	k.s.c.Go(func() {
		_, err := k.w.Write(own)
		done <- err
	})
	failed, _, err := receive(k.s, done, time.Time{})
	if err = cmp.Or(err, failed); err != nil {
		return 0, err
	}
	return len(b), nil
}
