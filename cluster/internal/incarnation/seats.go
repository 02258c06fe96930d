package incarnation

import (
	"sync"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/outbox"
	"moniker/cluster/internal/replica"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// Seats has the seats of all users connected to this node, with or without a name.
type Seats struct {
	// Gate is between the commands of the seats and the stream.
	Gate outbox.Gate

	env     *base.Env
	machine *replica.Machine
	stream  *outbox.Stream

	mu     sync.Mutex // locked before the lock of a seat
	all    map[*Seat]struct{}
	byID   map[id.Session]*Seat
	inc    id.Incarnation          // the incarnation of the session numbers
	next   uint64                  // the newest session number
	ending map[id.Session]struct{} // sessions whose end was proposed and not answered yet
}

// NewSeats returns the Seats of a node without users.
func NewSeats(env *base.Env, m *replica.Machine, s *outbox.Stream) *Seats {
	return &Seats{env: env, machine: m, stream: s, all: map[*Seat]struct{}{}, byID: map[id.Session]*Seat{}, ending: map[id.Session]struct{}{}}
}

// Open returns a new seat without a name. See cluster.Node.Open.
func (all *Seats) Open(who id.Identity, key id.Fingerprint, wake func()) *Seat {
	s := &Seat{seats: all, who: who, key: key, wake: wake, unreported: map[string]id.Event{}}
	all.mu.Lock()
	all.all[s] = struct{}{}
	all.mu.Unlock()
	return s
}

// assignLocked gives s the next session number of inc. The caller holds both locks.
func (all *Seats) assignLocked(s *Seat, inc id.Incarnation) {
	delete(all.byID, s.holding.Session)
	if all.inc != inc {
		all.inc, all.next = inc, 0
	}
	all.next++
	s.holding = Holding{Session: id.Session{Incarnation: inc, Number: all.next}}
	s.proposed = false
	all.byID[s.holding.Session] = s
}

// incarnationEnded marks all seats of an ended incarnation as not attached.
func (all *Seats) incarnationEnded(inc id.Incarnation) {
	for _, s := range all.list() {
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

// sessionEnded updates a seat when the state has ended its session while the user is still
// connected. The reason may be a newer session of the same user, an operator, or a key
// that no longer belongs to the user.
func (all *Seats) sessionEnded(session id.Session, why turn.Why) {
	switch why {
	case turn.GaveWay, turn.ByOperator, turn.KeyMoved, turn.KeyGone, turn.Barred, turn.Erased:
	default:
		return
	}
	all.mu.Lock()
	s := all.byID[session]
	all.mu.Unlock()
	if s == nil {
		return
	}
	s.mu.Lock()
	s.holding.Attached = false
	s.holding.Refused = &fsm.Answer{Code: fsm.NoSession}
	s.lastName = lease.Nick{}
	s.mu.Unlock()
	s.wake()
}

// sessionMoved updates a seat when an operator has given its session another name.
func (all *Seats) sessionMoved(session id.Session) {
	all.mu.Lock()
	s := all.byID[session]
	all.mu.Unlock()
	if s != nil {
		all.sync(s, session)
	}
}

// syncAll updates all seats of inc from the state, after a snapshot has replaced events
// that they never saw.
func (all *Seats) syncAll(inc id.Incarnation) {
	for _, s := range all.list() {
		if session := s.Holds().Session; session.Incarnation == inc {
			all.sync(s, session)
		}
	}
}

// sync updates a seat from the state, and wakes it if something has changed.
func (all *Seats) sync(s *Seat, session id.Session) {
	var name lease.Status
	there := false
	all.machine.View(func(st *fsm.State) {
		var row lease.Session
		row, there = st.Lease().Session(session)
		if there {
			name = st.Lease().Name(row.Nick)
		}
	})
	if s.update(session, name, there) {
		s.wake()
	}
}

// update sets what the seat has from its row in the state, and reports whether that has
// changed.
func (s *Seat) update(session id.Session, name lease.Status, there bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.holding
	switch {
	case s.left || h.Session != session || (!there && !h.Attached):
		return false
	case !there:
		h.Attached, h.Refused = false, &fsm.Answer{Code: fsm.NoSession}
		s.lastName = lease.Nick{}
		return true
	}
	news := !h.Attached || h.Token != name.Token
	h.Attached, h.Refused = true, nil
	h.Nick, h.Token = name.Nick, name.Token
	s.lastName, s.lastToken = name.Nick, name.Token
	return news
}

// reattachAll attaches every seat that had a name again, under the new incarnation. No
// command of the old one is in flight, because this node's state has ended it.
//
// Terminals go first, so that programs are refused if their user has too many sessions by now.
// Below feature level 3 the state would end a terminal instead, so the node refuses them itself.
func (all *Seats) reattachAll(inc id.Incarnation) {
	var terminals, programs []*Seat
	for _, s := range all.list() {
		s.endIfErased()
		s.mu.Lock()
		switch {
		case s.lastName.Key == "":
		case s.purpose == fsm.ForUser:
			terminals = append(terminals, s)
		default:
			programs = append(programs, s)
		}
		s.mu.Unlock()
	}
	var limit int64
	sessions := map[id.Identity]int64{} // of the users of programs; empty if the state decides
	all.machine.View(func(st *fsm.State) {
		limit = st.Settings().Get(setting.LimitSessions)
		if st.Level() < 3 {
			for _, s := range programs {
				sessions[s.who] = int64(len(st.Lease().Of(s.who)))
			}
		}
	})
	for i, s := range append(terminals, programs...) {
		var refusal *fsm.Answer
		if n, counted := sessions[s.who]; counted {
			sessions[s.who]++
			if i >= len(terminals) && n >= limit {
				refusal = new(fsm.TooManySessions(limit))
			}
		}
		s.reattach(inc, refusal)
	}
}

// endIfErased ends the seat if its user was erased while it had no session, because to attach it would make
// the user again.
func (s *Seat) endIfErased() {
	erased := false
	s.seats.machine.View(func(st *fsm.State) {
		s.mu.Lock()
		defer s.mu.Unlock()
		erased = s.lastName.Key != "" && st.Forgotten(s.who, s.lastToken)
		if erased {
			s.holding.Token = s.lastToken
			s.holding.Refused = &fsm.Answer{Code: fsm.NoSession}
			s.lastName = lease.Nick{}
		}
	})
	if erased {
		s.wake()
	}
}

// reattach attaches the seat to its last name under inc, unless that is in flight already. With a
// refusal it ends the seat instead.
func (s *Seat) reattach(inc id.Incarnation, refusal *fsm.Answer) {
	if live, err := s.assignSession(); !live || err != nil {
		return
	}
	s.mu.Lock()
	switch {
	case s.holding.Session.Incarnation != inc || s.proposed || s.left || s.answered != nil:
	case refusal != nil:
		s.holding.Refused, s.lastName = refusal, lease.Nick{}
		defer s.wake()
	default:
		_ = s.reattachLocked() // after ErrUnsent, the next incarnation calls reattachAll again
	}
	s.mu.Unlock()
}

func (all *Seats) list() []*Seat {
	all.mu.Lock()
	defer all.mu.Unlock()
	list := make([]*Seat, 0, len(all.all))
	for s := range all.all {
		list = append(list, s)
	}
	return list
}

// Count returns the number of seats with a session.
func (all *Seats) Count() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.byID)
}

// beginEndLocked records that the end of a session is being proposed.
func (all *Seats) beginEndLocked(s id.Session) { all.ending[s] = struct{}{} }

// endAnswered records that the end of a session was answered, or will not be.
func (all *Seats) endAnswered(s id.Session) {
	all.mu.Lock()
	delete(all.ending, s)
	all.mu.Unlock()
}

// endsPending returns the number of sessions whose end is not answered yet.
func (all *Seats) endsPending() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.ending)
}

// attached returns the number of seats of inc that have a name or are waiting for one.
func (all *Seats) attached(inc id.Incarnation) int {
	n := 0
	for _, s := range all.list() {
		s.mu.Lock()
		if s.holding.Session.Incarnation == inc && (s.holding.Attached || s.answered != nil) {
			n++
		}
		s.mu.Unlock()
	}
	return n
}

// detachStrays detaches the sessions that the state has under inc and this node does not.
// An end that is in flight is not proposed again, because a node that is cut off would
// otherwise propose it again and again. If the stream is full, the rest waits for the next
// call.
func (all *Seats) detachStrays(inc id.Incarnation) {
	var listed []id.Session
	all.machine.View(func(st *fsm.State) {
		if st.Lease().Live(inc) {
			listed = st.Lease().SessionsOn(inc)
		}
	})
	detached := 0
	for _, s := range listed {
		if !all.takeStray(s) {
			continue
		}
		if all.stream.Add(inc, fsm.Detach{Session: s}, false, func(fsm.Answer, error) { all.endAnswered(s) }) != nil {
			all.endAnswered(s)
			break
		}
		detached++
	}
	if detached > 0 {
		all.env.Log.Warn("detaching sessions that no user has", "sessions", detached)
	}
}

// takeStray reports whether no seat has a session and its end is not in flight. It records
// the end as in flight.
func (all *Seats) takeStray(s id.Session) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	_, ours := all.byID[s]
	_, ends := all.ending[s]
	if ours || ends {
		return false
	}
	all.beginEndLocked(s)
	return true
}
