package session

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/sshfront/internal/host"
)

// suspension follows a client that stops responding: the laptop is closed, or ssh is suspended. The
// session leaves its seat, because to the others the user is gone, and writes nothing. When the
// client is back, the session takes the name again on a new seat. The terminal, the place and the
// draft are as they were.
type suspension struct {
	*base
	login  *login
	drafts *drafts

	silent bool      // the client is
	heard  time.Time // when a silent client was last heard
	asking phase     // the question that was interrupted, if the session had no name
	left   bool      // the old seat is left
}

// follow makes the phase fit the client. A login in flight is answered first.
func (s *suspension) follow() {
	switch p := s.life.phase; {
	case s.silent && s.life.closing():
	case s.silent && p == attached:
		s.suspend()
	case s.silent && s.life.asks() && !s.queue.Busy():
		s.asking = p
		s.life.enter(suspended)
		s.login.absence = absence{}
	case !s.silent && p == suspended:
		s.wake()
	}
}

func (s *suspension) suspend() {
	s.login.absence = absence{name: s.user.Name(), since: s.heard}
	s.drafts.away()
	s.drafts.keep(s.drafts.all()) // the user may log in elsewhere, or the connection may be lost for good
	if s.kind != pipe {
		s.queue.ReturnWaiting() // their author may be at another terminal before they could be sent
	}
	s.dropName("the client is silent")
	s.life.enter(suspended)
	s.outage, s.left = host.Outage{}, false
	seat := s.user.Seat()
	s.ask(func(ctx context.Context) func() {
		_, _ = seat.Leave(ctx, fsm.LinkLost) // without an answer the session ends with the node's lease
		return func() {
			s.left = true
			if s.life.phase == reattaching {
				s.reattach()
			}
		}
	})
}

// wake asks for the name again, once the old seat is left. Otherwise the user would be shown it as
// another terminal.
func (s *suspension) wake() {
	if s.login.absence.name.Key == "" {
		s.life.enter(s.asking)
		s.login.deadline = time.Now().Add(s.host.Limits.Login)
		return
	}
	s.life.enter(reattaching)
	if s.left {
		s.reattach()
	}
}

// reattach asks for the name. While the node is cut off it tries again and again, because the user
// has a draft here.
func (s *suspension) reattach() {
	away := &s.login.absence
	away.retry = time.Time{}
	if s.life.phase != reattaching {
		return
	}
	if s.queue.Busy() || s.host.CutOff() != "" {
		s.queue.Note = s.screen.Text("%s cannot reach the others yet", s.host.NodeName)
		away.retry = time.Now().Add(reattachPause)
		return
	}
	s.queue.Note = ""
	if s.login.admitted() {
		s.user.Reopen()
		s.login.retake()
	}
}
