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

// Seat represents one user connection in the cluster. The user claims a nickname with Claim and releases it with
// Leave. When the node's incarnation ends, the seat claims its nickname again under the next incarnation. Its methods
// are safe for concurrent use.
type Seat struct {
	seats      *Seats
	identity   id.Identity
	key        id.Fingerprint // the key that the user authenticated with
	remoteAddr string         // the user's network address; empty if unknown
	wake       func()

	mu         sync.Mutex
	purpose    fsm.Purpose
	holding    Holding
	lastNick   lease.Nick    // the nickname most recently granted to this seat
	lastToken  id.Token      // fencing token of lastNick
	answered   chan struct{} // closed when the in-flight Attach or Claim command is answered; nil if there is none
	proposed   bool          // an Attach command was proposed for the current session, so a Detach command must follow
	left       bool
	unreported map[string]id.Event // read positions that the state may not have yet
}

// Holding describes a seat's current session, nickname and fencing token.
type Holding struct {
	Session  id.Session
	Token    id.Token
	Nick     lease.Nick
	Attached bool
	Refused  *fsm.Answer // the refusal, if reattaching under a new incarnation failed or the state machine ended the session
}

// From records the user's remote address. It must be called before the first Claim.
func (s *Seat) From(address string) {
	s.mu.Lock()
	s.remoteAddr = address
	s.mu.Unlock()
}

// ForCommand marks the seat as serving an exec command, so that its session is not announced to other users. It must
// be called before Claim.
func (s *Seat) ForCommand() { s.setPurpose(fsm.ForCommand) }

// ForBot marks the seat as serving a bot. Such a session never evicts one of the user's terminal sessions. ForBot
// must be called before Claim.
func (s *Seat) ForBot() { s.setPurpose(fsm.ForBot) }

// ForPipe marks the seat as serving piped input without a terminal. Such a session never evicts one of the user's
// terminal sessions. ForPipe must be called before Claim.
func (s *Seat) ForPipe() { s.setPurpose(fsm.ForPipe) }

func (s *Seat) setPurpose(p fsm.Purpose) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.purpose = p
}

// Holds returns the seat's current session, nickname and fencing token.
func (s *Seat) Holds() Holding {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holding
}

// Claim claims a nickname and waits until the claim is committed. A refusal by the state machine is returned as an
// Answer, not as an error. ErrUnsent, ErrNoLeader and ErrBusy mean that nothing was changed. ErrUnknown means that
// ctx ended or the node stopped first, so the claim may or may not have been granted.
func (s *Seat) Claim(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	for {
		if err := s.awaitSession(ctx); err != nil {
			return fsm.Answer{}, err
		}
		wait, retry, err := s.proposeClaim(n)
		switch {
		case err != nil:
			return fsm.Answer{}, err
		case wait != nil:
			return wait.Result(ctx, s.seats.env.Stopped())
		}
		select {
		case <-retry:
		case <-ctx.Done():
			return fsm.Answer{}, base.ErrNoLeader
		case <-s.seats.env.Stopped().Done():
			return fsm.Answer{}, base.ErrUnsent
		}
	}
}

// awaitSession waits until an incarnation is live and assigns the seat a session under it.
func (s *Seat) awaitSession(ctx context.Context) error {
	return awaitLiveIncarnation(ctx, s.seats.env, s.seats.machine, s.assignSession)
}

// assignSession gives the seat a session number if an incarnation is live. It looks up the current incarnation while
// holding the lock. Otherwise it could use an incarnation that has just ended, which would reset the session counter
// of the new incarnation.
func (s *Seat) assignSession() (live bool, err error) {
	seats := s.seats
	seats.mu.Lock()
	defer seats.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	inc := s.seats.stream.Incarnation()
	switch {
	case s.left:
		return false, base.ErrUnsent
	case inc == 0:
		return false, nil
	case s.holding.Session.Incarnation != inc:
		seats.assignSessionLocked(s, inc)
	}
	return true, nil
}

// proposeClaim proposes a claim of the nickname n and returns a handle for awaiting the answer. If another claim is
// in flight, or the seat must first be reattached to its last nickname, proposeClaim instead returns a channel that
// is closed when the caller should retry.
func (s *Seat) proposeClaim(n lease.Nick) (w *outbox.Future, retry chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.holding.Session
	switch {
	case s.left:
		return nil, nil, base.ErrUnsent
	case s.answered == nil && !s.holding.Attached && s.lastNick.Key != "":
		err = s.reattachLocked()
	case s.answered == nil:
		w = outbox.NewFuture()
		done := func(a fsm.Answer, err error) {
			s.onClaimAnswered(session, n, a, err)
			w.Complete(a, err)
			s.wake() // notify the front end too, because the caller may have stopped waiting
		}
		if s.holding.Attached {
			err = s.proposeLocked(fsm.Claim{Session: session, Nick: n}, false, done)
		} else {
			err = s.proposeLocked(s.attachCommand(session, n), false, done)
		}
	}
	if err == base.ErrUnsent { // the incarnation has just ended, so wait for the next
		retryNow := make(chan struct{})
		close(retryNow)
		return nil, retryNow, nil
	}
	if err != nil || w != nil {
		return w, nil, err
	}
	return nil, s.answered, nil
}

// proposeLocked proposes an Attach or Claim command. The caller holds s.mu, which Seat.Leave also holds when it
// closes the seat. The Detach command therefore follows every Attach and Claim in the stream, and no session is
// leaked.
func (s *Seat) proposeLocked(c fsm.Command, force bool, done func(fsm.Answer, error)) error {
	err := s.seats.stream.Add(s.holding.Session.Incarnation, c, force, done)
	if err == nil {
		s.answered = make(chan struct{})
		s.proposed = true
	}
	return err
}

// attachCommand returns the command that starts the session and claims the nickname n. The command includes the
// user's key only if it is not the identity's first key.
func (s *Seat) attachCommand(session id.Session, n lease.Nick) fsm.Attach {
	c := fsm.Attach{Session: session, Identity: s.identity, Nick: n, Address: s.remoteAddr, For: s.purpose}
	if s.key != s.identity.First() {
		c.By = s.key
	}
	return c
}

// reattachLocked proposes an Attach that claims the seat's last nickname again.
func (s *Seat) reattachLocked() error {
	session, nick := s.holding.Session, s.lastNick
	return s.proposeLocked(s.attachCommand(session, nick), true,
		func(a fsm.Answer, err error) { s.onReattachAnswered(session, nick, a, err) })
}

// onClaimAnswered records the answer to an Attach or Claim.
func (s *Seat) onClaimAnswered(session id.Session, n lease.Nick, a fsm.Answer, err error) {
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
		s.lastNick, s.lastToken = n, a.Token
	case fsm.NoSession: // the Claim was made for a session that has ended
		s.holding.Attached = false
	}
}

func (s *Seat) onReattachAnswered(session id.Session, nick lease.Nick, a fsm.Answer, err error) {
	s.onClaimAnswered(session, nick, a, err)
	if err == nil && a.Code != fsm.OK {
		s.mu.Lock()
		if s.holding.Session == session {
			s.holding.Refused = &a
			s.lastNick = lease.Nick{}
		}
		s.mu.Unlock()
	}
	s.wake()
}

// Do proposes the command that build returns for the seat's session and fencing token. Commands of one seat are
// applied in call order. done is called once, from either the calling goroutine or a goroutine of the node, and must
// not block. ErrUnsent, ErrBusy and ErrDiskFull mean that nothing was changed. ErrUnknown means that the command may
// or may not have been applied.
func (s *Seat) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	h := s.Holds()
	if !h.Attached {
		done(fsm.Answer{}, base.ErrUnsent)
		return
	}
	s.seats.Backpressure.Propose(s.seats.stream, h.Session, build(h.Session, h.Token), done)
}

// Leave ends the seat's session. If no other session uses the nickname, the nickname is either released at the user's
// request or expires after the grace period. ctx limits only the wait for the answer, so the command is proposed even
// if ctx has ended.
func (s *Seat) Leave(ctx context.Context, how fsm.EndReason) (fsm.Answer, error) {
	seats, reads := s.seats, s.finalReadPositions(ctx)
	seats.mu.Lock()
	s.mu.Lock()
	session := s.holding.Session
	proposed := s.proposed
	alreadyLeft := s.left
	s.left = true
	s.holding.Attached = false
	delete(seats.all, s)
	delete(seats.byID, session)
	if proposed && !alreadyLeft {
		seats.markDetachPendingLocked(session)
	}
	s.mu.Unlock()
	seats.mu.Unlock()
	if alreadyLeft || !proposed {
		return fsm.Answer{Code: fsm.NoSession}, nil
	}
	for i := range reads {
		reads[i].Session = session.Number // the seat may have been attached again meanwhile
	}
	wait := outbox.NewFuture()
	c := how.Leave(session, reads)
	s.seats.stream.Propose(session.Incarnation, c, true, func(a fsm.Answer, err error) {
		seats.clearDetachPending(session)
		wait.Complete(a, err)
	})
	return wait.Result(ctx, s.seats.env.Stopped())
}
