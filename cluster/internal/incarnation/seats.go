package incarnation

import (
	"sync"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/outbox"
	"moniker/cluster/internal/replica"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
)

// Seats holds the seats of all users connected to this node, whether or not they have claimed a nickname.
type Seats struct {
	// Backpressure can delay or refuse the seats' commands before they enter the stream.
	Backpressure outbox.Backpressure

	env     *base.Env
	machine *replica.Machine
	stream  *outbox.Stream

	mu         sync.Mutex // must be acquired before Seat.mu
	all        map[*Seat]struct{}
	byID       map[id.Session]*Seat
	inc        id.Incarnation          // the incarnation under which session numbers are being assigned
	lastNumber uint64                  // the most recently assigned session number
	detaching  map[id.Session]struct{} // sessions whose detach was proposed but not yet answered
}

// NewSeats returns an empty set of seats.
func NewSeats(env *base.Env, m *replica.Machine, s *outbox.Stream) *Seats {
	return &Seats{env: env, machine: m, stream: s, all: map[*Seat]struct{}{}, byID: map[id.Session]*Seat{}, detaching: map[id.Session]struct{}{}}
}

// Open returns a new seat that has no nickname yet. See cluster.Node.Open.
func (ss *Seats) Open(identity id.Identity, key id.Fingerprint, wake func()) *Seat {
	s := &Seat{seats: ss, identity: identity, key: key, wake: wake, unreported: map[string]id.Event{}}
	ss.mu.Lock()
	ss.all[s] = struct{}{}
	ss.mu.Unlock()
	return s
}

// assignSessionLocked gives s the next session number under inc. The caller holds ss.mu and s.mu.
func (ss *Seats) assignSessionLocked(s *Seat, inc id.Incarnation) {
	delete(ss.byID, s.holding.Session)
	if ss.inc != inc {
		ss.inc, ss.lastNumber = inc, 0
	}
	ss.lastNumber++
	s.holding = Holding{Session: id.Session{Incarnation: inc, Number: ss.lastNumber}}
	s.proposed = false
	ss.byID[s.holding.Session] = s
}

// onIncarnationEnded marks all seats of an ended incarnation as not attached.
func (ss *Seats) onIncarnationEnded(inc id.Incarnation) {
	for _, s := range ss.list() {
		s.mu.Lock()
		was := s.holding.Session.Incarnation == inc && s.holding.Attached
		if was {
			s.holding.Attached = false
		}
		s.mu.Unlock()
		if was {
			s.wake()
		}
	}
}

// onSessionEnded updates a seat after the state machine has ended the seat's session while the user is still
// connected. The session may have been evicted by a newer session of the same user or ended by an operator, or its
// SSH key may no longer belong to the user.
func (ss *Seats) onSessionEnded(session id.Session, reason turn.Cause) {
	switch reason {
	case turn.Evicted, turn.ByOperator, turn.KeyMoved, turn.KeyGone, turn.WasBanned, turn.Erased:
	default:
		return
	}
	ss.mu.Lock()
	s := ss.byID[session]
	ss.mu.Unlock()
	if s == nil {
		return
	}
	s.mu.Lock()
	s.holding.Attached = false
	s.holding.Refused = &fsm.Answer{Code: fsm.NoSession}
	s.lastNick = lease.Nick{}
	s.mu.Unlock()
	s.wake()
}

// onForcedRename updates a seat after an operator has changed its session's nickname.
func (ss *Seats) onForcedRename(session id.Session) {
	ss.mu.Lock()
	s := ss.byID[session]
	ss.mu.Unlock()
	if s != nil {
		ss.syncFromState(s, session)
	}
}

// syncAllFromState updates all seats of the incarnation from the state. It is needed after a snapshot restore,
// because the seats missed the events that the snapshot covers.
func (ss *Seats) syncAllFromState(inc id.Incarnation) {
	for _, s := range ss.list() {
		if session := s.Holds().Session; session.Incarnation == inc {
			ss.syncFromState(s, session)
		}
	}
}

// syncFromState updates a seat from the state, and wakes it if something has changed.
func (ss *Seats) syncFromState(s *Seat, session id.Session) {
	var name lease.Status
	exists := false
	ss.machine.View(func(st *fsm.State) {
		var row lease.Session
		row, exists = st.Lease().Session(session)
		if exists {
			name = st.Lease().Nick(row.Nick)
		}
	})
	if s.updateFromSessionRecord(session, name, exists) {
		s.wake()
	}
}

// updateFromSessionRecord sets the seat's Holding from the session's record in the state, and reports whether the
// Holding changed.
func (s *Seat) updateFromSessionRecord(session id.Session, name lease.Status, exists bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.holding
	switch {
	case s.left || h.Session != session || (!exists && !h.Attached):
		return false
	case !exists:
		h.Attached, h.Refused = false, &fsm.Answer{Code: fsm.NoSession}
		s.lastNick = lease.Nick{}
		return true
	}
	changed := !h.Attached || h.Token != name.Token
	h.Attached, h.Refused = true, nil
	h.Nick, h.Token = name.Nick, name.Token
	s.lastNick, s.lastToken = name.Nick, name.Token
	return changed
}

// reattachAll claims every seat's last nickname again under the new incarnation. No command of the old incarnation is
// in flight, because this node has already applied the entry that ended the old incarnation.
//
// Terminal sessions are reattached first, so that a user at the session limit loses bot, pipe and exec sessions
// rather than terminals.
func (ss *Seats) reattachAll(inc id.Incarnation) {
	var terminals, programs []*Seat
	for _, s := range ss.list() {
		s.endIfUserErased()
		s.mu.Lock()
		switch {
		case s.lastNick.Key == "":
		case s.purpose == fsm.ForUser:
			terminals = append(terminals, s)
		default:
			programs = append(programs, s)
		}
		s.mu.Unlock()
	}
	for _, s := range append(terminals, programs...) {
		s.reattach(inc)
	}
}

// endIfUserErased ends the seat if its user was erased while the seat had no session, because reattaching would
// recreate the user.
func (s *Seat) endIfUserErased() {
	erased := false
	s.seats.machine.View(func(st *fsm.State) {
		s.mu.Lock()
		defer s.mu.Unlock()
		erased = s.lastNick.Key != "" && st.Forgotten(s.identity, s.lastToken)
		if erased {
			s.holding.Token = s.lastToken
			s.holding.Refused = &fsm.Answer{Code: fsm.NoSession}
			s.lastNick = lease.Nick{}
		}
	})
	if erased {
		s.wake()
	}
}

// reattach claims the seat's last nickname under inc, unless a claim is already in flight.
func (s *Seat) reattach(inc id.Incarnation) {
	if live, err := s.assignSession(); !live || err != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holding.Session.Incarnation == inc && !s.proposed && !s.left && s.answered == nil {
		_ = s.reattachLocked() // after ErrUnsent, the next incarnation calls reattachAll again
	}
}

func (ss *Seats) list() []*Seat {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	list := make([]*Seat, 0, len(ss.all))
	for s := range ss.all {
		list = append(list, s)
	}
	return list
}

// Count returns the number of seats with a session.
func (ss *Seats) Count() int {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return len(ss.byID)
}

// markDetachPendingLocked records that a detach of the session is being proposed.
func (ss *Seats) markDetachPendingLocked(s id.Session) { ss.detaching[s] = struct{}{} }

// clearDetachPending records that the session's detach has been answered or has failed.
func (ss *Seats) clearDetachPending(s id.Session) {
	ss.mu.Lock()
	delete(ss.detaching, s)
	ss.mu.Unlock()
}

// countPendingDetaches returns the number of sessions whose detach has not been answered yet.
func (ss *Seats) countPendingDetaches() int {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return len(ss.detaching)
}

// countAttached returns the number of seats of the incarnation that hold a nickname or have a claim in flight.
func (ss *Seats) countAttached(inc id.Incarnation) int {
	n := 0
	for _, s := range ss.list() {
		s.mu.Lock()
		if s.holding.Session.Incarnation == inc && (s.holding.Attached || s.answered != nil) {
			n++
		}
		s.mu.Unlock()
	}
	return n
}

// detachStraySessions detaches the sessions that the state lists under inc but that have no seat on this node. It
// skips sessions whose detach is in flight, because a partitioned node would otherwise keep proposing duplicates. If
// the stream is full, the remaining sessions wait for the next call.
func (ss *Seats) detachStraySessions(inc id.Incarnation) {
	var listed []id.Session
	ss.machine.View(func(st *fsm.State) {
		if st.Lease().Live(inc) {
			listed = st.Lease().SessionsOn(inc)
		}
	})
	detached := 0
	for _, s := range listed {
		if !ss.markDetachPendingIfStray(s) {
			continue
		}
		if ss.stream.Add(inc, fsm.Detach{Session: s}, false, func(fsm.Answer, error) { ss.clearDetachPending(s) }) != nil {
			ss.clearDetachPending(s)
			break
		}
		detached++
	}
	if detached > 0 {
		ss.env.Log.Warn("detaching sessions that no user has", "sessions", detached)
	}
}

// markDetachPendingIfStray reports whether the session has neither a seat nor a pending detach. If so, it marks a
// detach as pending.
func (ss *Seats) markDetachPendingIfStray(s id.Session) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	_, ours := ss.byID[s]
	_, ends := ss.detaching[s]
	if ours || ends {
		return false
	}
	ss.markDetachPendingLocked(s)
	return true
}
