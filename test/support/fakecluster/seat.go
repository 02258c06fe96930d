package fakecluster

import (
	"context"
	"errors"
	"sync"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
)

// Seat is a session's link to its Node. It implements host.Seat.
type Seat struct {
	Node *Node
	Who  id.Identity
	key  id.Fingerprint
	Wake func()

	Mu        sync.Mutex
	holding   host.Holding
	from      string
	proposed  bool
	left      bool
	purpose   fsm.Purpose
	Reads     map[string]id.Event
	readCalls int
}

// From records the client's address.
func (s *Seat) From(address string) { s.from = address }

// ForCommand marks the session as belonging to an exec command.
func (s *Seat) ForCommand() { s.purpose = fsm.ForCommand }

// ForBot marks the session as belonging to a bot.
func (s *Seat) ForBot() { s.purpose = fsm.ForBot }

// ForPipe marks the session as belonging to a client with piped input.
func (s *Seat) ForPipe() { s.purpose = fsm.ForPipe }

// Holds returns the seat's session and nickname.
func (s *Seat) Holds() host.Holding {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.holding
}

// Claim claims a nickname, and attaches the session if it is not attached yet.
func (s *Seat) Claim(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	s.Mu.Lock()
	h := s.holding
	s.proposed = true
	s.Mu.Unlock()
	answer := make(chan fsm.Answer, 1)
	s.Node.Cluster.propose(func() {
		var c fsm.Command = fsm.Claim{Session: h.Session, Nick: n}
		if !h.Attached {
			c = fsm.Attach{Session: h.Session, Identity: s.Who, Nick: n, By: s.key, Address: s.from, For: s.purpose}
		}
		s.commit(c, func(a fsm.Answer) {
			s.Mu.Lock()
			if a.Code == fsm.OK && !s.left {
				s.holding.Attached, s.holding.Nick = true, n
				s.holding.Token, s.holding.Refused = a.Token, nil
			}
			s.Mu.Unlock()
			answer <- a
			s.Wake() // wake the session, because the caller of Claim may have stopped waiting for the result
		})
	})
	select {
	case a := <-answer:
		if !s.Node.Cluster.LoseAnswer.Swap(false) {
			return a, nil
		}
	case <-ctx.Done():
	}
	return fsm.Answer{}, propose.ErrUnknown
}

// Do proposes a command of the session, and calls done with the result.
func (s *Seat) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	h := s.Holds()
	if !h.Attached {
		done(fsm.Answer{}, propose.ErrUnsent)
		return
	}
	c := build(h.Session, h.Token)
	if reason := s.Node.Cluster.DeclinePosts.Load(); reason != nil && c.Kind() == fsm.KindPost {
		done(fsm.Answer{}, errors.Join(propose.ErrUnsent, *reason))
		return
	}
	if s.Node.Cluster.LoseAnswer.Swap(false) {
		s.commit(c, func(fsm.Answer) { done(fsm.Answer{}, propose.ErrUnknown) })
		return
	}
	s.Node.Cluster.propose(func() { s.commit(c, func(a fsm.Answer) { done(a, nil) }) })
}

// Leave ends the session and commits its read positions.
func (s *Seat) Leave(ctx context.Context, how fsm.EndReason) (fsm.Answer, error) {
	s.Mu.Lock()
	h, proposed := s.holding, s.proposed && !s.left
	s.holding.Attached, s.left = false, true
	var reads []fsm.Position
	for place, at := range s.Reads {
		reads = append(reads, fsm.Position{Session: h.Session.Number, Place: place, At: at})
	}
	s.Mu.Unlock()
	if !proposed {
		return fsm.Answer{Code: fsm.NoSession}, nil
	}
	c := how.Leave(h.Session, reads)
	answer := make(chan fsm.Answer, 1)
	s.Node.Cluster.propose(func() { s.commit(c, func(a fsm.Answer) { answer <- a }) })
	select {
	case a := <-answer:
		return a, nil
	case <-ctx.Done():
		return fsm.Answer{}, propose.ErrUnknown
	}
}

// Read records how far the user has read a place.
func (s *Seat) Read(place string, at id.Event) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.readCalls++
	if at.After(s.Reads[place]) {
		s.Reads[place] = at
	}
}

// commit commits a command on behalf of the seat. The done callback receives the result once the replica has applied
// the command.
func (s *Seat) commit(c fsm.Command, done func(fsm.Answer)) {
	s.Node.Cluster.commit(s.Node.Inc, logEntry{command: c, seat: s, done: done})
}

// handleEvent updates the seat if an event has ended or renamed its session, as package cluster does.
func (s *Seat) handleEvent(e turn.Event) {
	if s.Holds().Session != e.Session {
		return
	}
	switch e.Cause {
	case turn.Evicted, turn.ByOperator, turn.KeyMoved, turn.KeyGone, turn.WasBanned, turn.Erased:
		if e.Kind == turn.Detached {
			s.ForceDetach(&fsm.Answer{Code: fsm.NoSession})
		}
	case turn.Moved:
		if e.Kind == turn.Renamed {
			name := s.Node.Cluster.NickStatus(e.Key)
			s.Mu.Lock()
			if name.Token == e.Token { // if the tokens differ, a later entry in the batch has changed the nickname again
				s.holding.Nick, s.holding.Token = name.Nick, e.Token
			}
			s.Mu.Unlock()
			s.Wake()
		}
	}
}

// ForceDetach detaches the seat, as if its node had lost its incarnation.
func (s *Seat) ForceDetach(refused *fsm.Answer) {
	s.Mu.Lock()
	s.holding.Attached, s.holding.Refused = false, refused
	s.Mu.Unlock()
	s.Wake()
}

// syncWithState updates the seat to match the replica's state.
func (s *Seat) syncWithState() {
	var name lease.Status
	live, ended := false, false
	session := s.Holds().Session
	s.Node.View(func(st *fsm.State) {
		ended = st.Lease().Live(session.Incarnation)
		var row lease.Session
		row, live = st.Lease().Session(session)
		if live {
			name = st.Lease().Nick(row.Nick)
		}
	})
	s.Mu.Lock()
	h := &s.holding
	was := *h
	switch {
	case live:
		h.Attached, h.Refused = true, nil
		h.Nick, h.Token = name.Nick, name.Token
	case h.Attached && ended:
		h.Attached, h.Refused = false, &fsm.Answer{Code: fsm.NoSession}
	default: // the node has lost its lease, and attaches the session again
		h.Attached = false
	}
	changed := was.Attached != h.Attached || was.Token != h.Token
	s.Mu.Unlock()
	if changed {
		s.Wake()
	}
}

// ReattachInOneBatch detaches the seat's session and attaches a new one under the given incarnation, as a node does
// after losing its lease. The replica applies both steps in one batch. SeatsFollowState must be set.
func (s *Seat) ReattachInOneBatch(inc id.Incarnation) {
	w, was := s.Node.Cluster, s.Holds()
	w.FallBehind()
	w.Apply(was.Session.Incarnation, fsm.Detach{Session: was.Session})
	w.Mu.Lock()
	s.Node.LastSession++
	next := id.Session{Incarnation: inc, Number: s.Node.LastSession}
	w.Mu.Unlock()
	s.Mu.Lock()
	s.holding = host.Holding{Session: next}
	s.Mu.Unlock()
	w.Apply(inc, fsm.Attach{Session: next, Identity: s.Who, Nick: was.Nick, By: s.key})
	w.CatchUp(CatchUpWithAllEvents)
}

// ReadPositions returns how far the seat has read each place.
func (s *Seat) ReadPositions() (all []fsm.Position) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	for place, at := range s.Reads {
		all = append(all, fsm.Position{Session: s.holding.Session.Number, Place: place, At: at})
	}
	return all
}

// ReadCalls returns how often Read was called.
func (s *Seat) ReadCalls() int {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.readCalls
}

// Reattach attaches the seat with a new session ID, as a node does after it gets a new incarnation.
func (s *Seat) Reattach() {
	w := s.Node.Cluster
	s.Mu.Lock()
	h := s.holding
	s.Mu.Unlock()
	w.Mu.Lock()
	s.Node.LastSession++
	next := id.Session{Incarnation: s.Node.Inc, Number: s.Node.LastSession}
	w.Mu.Unlock()
	w.Apply(s.Node.Inc, fsm.Detach{Session: h.Session})
	a := w.MustApply(s.Node.Inc, fsm.Attach{Session: next, Identity: s.Who, Nick: h.Nick})
	s.Mu.Lock()
	s.holding = host.Holding{Session: next, Token: a.Token, Nick: h.Nick, Attached: true}
	s.Mu.Unlock()
	s.Wake()
}
