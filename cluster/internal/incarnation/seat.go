package incarnation

import (
	"context"
	"sync"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/outbox"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// Seat is one user's connection in the cluster: a session that has a name or wants one.
// When the node's incarnation ends, the seat is attached again under the next one. Its
// methods are safe for concurrent use.
type Seat struct {
	seats *Seats
	who   id.Identity
	key   id.Fingerprint // the key that the user authenticated with
	from  string         // the address of the user; empty if it is not known
	wake  func()

	mu         sync.Mutex
	purpose    fsm.Purpose
	holding    Holding
	lastName   lease.Nick    // the last name that it was granted
	lastToken  id.Token      // of lastName
	answered   chan struct{} // closed when the Attach or Claim in flight is answered; nil if there is none
	proposed   bool          // an Attach was proposed for holding.Session, so a Detach must follow
	left       bool
	unreported map[string]id.Event // read positions that the state may not have yet
}

// Holding is what a seat has.
type Holding struct {
	Session  id.Session
	Token    id.Token
	Nick     lease.Nick
	Attached bool
	Refused  *fsm.Answer // the answer to an Attach under a new incarnation, if it was refused
}

// From records the address of the user, before the first Take.
func (s *Seat) From(address string) {
	s.mu.Lock()
	s.from = address
	s.mu.Unlock()
}

// ForCommand records that the seat is only for a command, so that it is not announced. It is
// called before Take.
func (s *Seat) ForCommand() { s.setPurpose(fsm.ForCommand) }

// ForBot records that the seat is for a bot, so that it ends no terminal of its user from feature
// level 3 on. It is called before Take.
func (s *Seat) ForBot() { s.setPurpose(fsm.ForBot) }

// ForPipe is ForBot for lines that are piped into a session without a terminal.
func (s *Seat) ForPipe() { s.setPurpose(fsm.ForPipe) }

func (s *Seat) setPurpose(p fsm.Purpose) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.purpose = p
}

// Holds returns what the seat has now.
func (s *Seat) Holds() Holding {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holding
}

// Take asks for a name and waits for the commit. A refusal by the state machine is
// returned as an Answer, not as an error. ErrUnsent, ErrNoLeader and ErrBusy mean that
// nothing was changed. ErrUnknown means that ctx or the node ended first: the seat may or
// may not have the name.
func (s *Seat) Take(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	for {
		if err := s.awaitSession(ctx); err != nil {
			return fsm.Answer{}, err
		}
		wait, first, err := s.proposeName(n)
		switch {
		case err != nil:
			return fsm.Answer{}, err
		case wait != nil:
			return wait.Result(ctx, s.seats.env.Stopped())
		}
		select {
		case <-first:
		case <-ctx.Done():
			return fsm.Answer{}, base.ErrNoLeader
		case <-s.seats.env.Stopped().Done():
			return fsm.Answer{}, base.ErrUnsent
		}
	}
}

// awaitSession gives the seat a session under the live incarnation. It waits until there
// is one.
func (s *Seat) awaitSession(ctx context.Context) error {
	return awaitLive(ctx, s.seats.env, s.seats.machine, s.assignSession)
}

// assignSession gives the seat a session number if an incarnation is live. It reads the
// incarnation under the lock, because a number for an ended incarnation would start the
// numbering of the live one again.
func (s *Seat) assignSession() (live bool, err error) {
	all := s.seats
	all.mu.Lock()
	defer all.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	inc := s.seats.stream.Incarnation()
	switch {
	case s.left:
		return false, base.ErrUnsent
	case inc == 0:
		return false, nil
	case s.holding.Session.Incarnation != inc:
		all.assignLocked(s, inc)
	}
	return true, nil
}

// proposeName proposes the name n. If another answer is in flight, or the seat must first
// be attached to its last name, proposeName returns a channel to wait on instead of a
// wait.
func (s *Seat) proposeName(n lease.Nick) (w *outbox.Wait, first chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.holding.Session
	switch {
	case s.left:
		return nil, nil, base.ErrUnsent
	case s.answered == nil && !s.holding.Attached && s.lastName.Key != "":
		err = s.reattachLocked()
	case s.answered == nil:
		w = outbox.NewWait()
		done := func(a fsm.Answer, err error) {
			s.nameAnswered(session, n, a, err)
			w.Done(a, err)
			s.wake() // the caller may have stopped waiting
		}
		if s.holding.Attached {
			err = s.proposeLocked(fsm.Claim{Session: session, Nick: n}, false, done)
		} else {
			err = s.proposeLocked(s.attach(session, n), false, done)
		}
	}
	if err == base.ErrUnsent { // the incarnation has just ended, so wait for the next
		again := make(chan struct{})
		close(again)
		return nil, again, nil
	}
	if err != nil || w != nil {
		return w, nil, err
	}
	return nil, s.answered, nil
}

// proposeLocked proposes an Attach or Claim. It holds the same lock under which Leave
// marks the seat as left. So the Detach from Leave follows all of them in the stream, and
// no session stays behind.
func (s *Seat) proposeLocked(c fsm.Command, must bool, done func(fsm.Answer, error)) error {
	err := s.seats.stream.Add(s.holding.Session.Incarnation, c, must, done)
	if err == nil {
		s.answered = make(chan struct{})
		s.proposed = true
	}
	return err
}

// attach returns the command that gives the seat a name. The command has the key only if
// it is not the identity's first one.
func (s *Seat) attach(session id.Session, n lease.Nick) fsm.Attach {
	c := fsm.Attach{Session: session, Identity: s.who, Nick: n, For: s.purpose.At(s.seats.machine.Summary().Level)}
	if s.key != s.who.First() {
		c.By = s.key
	}
	if s.seats.machine.Summary().Level >= 2 {
		c.Address = s.from
	}
	return c
}

// reattachLocked proposes to attach the seat to its last name.
func (s *Seat) reattachLocked() error {
	session, wants := s.holding.Session, s.lastName
	return s.proposeLocked(s.attach(session, wants), true,
		func(a fsm.Answer, err error) { s.reattached(session, wants, a, err) })
}

// nameAnswered records the answer to an Attach or Claim.
func (s *Seat) nameAnswered(session id.Session, n lease.Nick, a fsm.Answer, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.answered)
	s.answered = nil
	if err != nil || s.holding.Session != session || s.left {
		return
	}
	switch a.Code {
	case fsm.OK:
		s.holding.Attached, s.holding.Refused = true, nil
		s.holding.Nick, s.holding.Token = n, a.Token
		s.lastName, s.lastToken = n, a.Token
	case fsm.NoSession: // the answer to a Claim of a session that has ended
		s.holding.Attached = false
	}
}

func (s *Seat) reattached(session id.Session, wants lease.Nick, a fsm.Answer, err error) {
	s.nameAnswered(session, wants, a, err)
	if err == nil && a.Code != fsm.OK {
		s.mu.Lock()
		if s.holding.Session == session {
			s.holding.Refused = &a
			s.lastName = lease.Nick{}
		}
		s.mu.Unlock()
	}
	s.wake()
}

// Do proposes the command that build returns for the seat's session and token. Commands of
// one seat are applied in the order of the calls. done is called once, from this goroutine
// or one of the node, and must not block. ErrUnsent, ErrBusy and ErrDiskFull mean that nothing was
// changed. ErrUnknown means that the command may or may not have been applied.
func (s *Seat) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	h := s.Holds()
	if !h.Attached {
		done(fsm.Answer{}, base.ErrUnsent)
		return
	}
	s.seats.Gate.Propose(s.seats.stream, h.Session, build(h.Session, h.Token), done)
}

// Leave ends the seat. If this was the last session on the name, the name is in grace, or free
// if the user gave it up. The command is proposed even if ctx has ended, which bounds only the
// wait for the answer.
func (s *Seat) Leave(ctx context.Context, how fsm.Parting) (fsm.Answer, error) {
	all, reads := s.seats, s.lastPositions(ctx)
	all.mu.Lock()
	s.mu.Lock()
	session := s.holding.Session
	proposed := s.proposed
	again := s.left
	s.left = true
	s.holding.Attached = false
	delete(all.all, s)
	delete(all.byID, session)
	if proposed && !again {
		all.beginEndLocked(session)
	}
	s.mu.Unlock()
	all.mu.Unlock()
	if again || !proposed {
		return fsm.Answer{Code: fsm.NoSession}, nil
	}
	for i := range reads {
		reads[i].Session = session.Number // the seat may have been attached again meanwhile
	}
	wait := outbox.NewWait()
	c := how.Leave(session, reads, s.seats.machine.Summary().Level)
	s.seats.stream.Propose(session.Incarnation, c, true, func(a fsm.Answer, err error) {
		all.endAnswered(session)
		wait.Done(a, err)
	})
	return wait.Result(ctx, s.seats.env.Stopped())
}
