package linear

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/test/sim"
)

// process is one run of a node, from its start until it stops or crashes.
type process struct {
	node *cluster.Node
	name string
	// number is 1 for the node's first process and increases with each restart.
	number int
	// ended is closed when the process has ended.
	ended <-chan struct{}
}

// recordingSeat wraps a cluster.Seat and records all of its operations in the history.
type recordingSeat struct {
	w        *testCluster
	clientID int
	identity id.Identity
	number   int
	proc     process

	mu            sync.Mutex
	seat          *cluster.Seat
	possibleNames []string // every nickname that the seat may hold
	name          string   // the nickname that the seat held when last checked
	reattaching   *Op      // the Reattach operation in flight, if any
	reattachments int      // number of Reattach operations started
	dead          bool     // the seat has no session and will not get one
	leaving       bool     // whether recordingSeat.leave has been called
}

func (w *testCluster) openSeat(clientID int, identity id.Identity, proc process) *recordingSeat {
	s := &recordingSeat{w: w, clientID: clientID, identity: identity, number: int(w.seats.Add(1)), proc: proc}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seat = proc.node.Open(identity, "", s.onWake)
	return s
}

func (s *recordingSeat) newOp(k Kind) *Op {
	return &Op{Kind: k, ClientID: s.clientID, Seat: s.number, Identity: s.identity, Node: s.proc.name, Process: s.proc.number}
}

// onWake is the seat's wake callback. It records the start and the result of the Reattach operation that follows the
// loss of a session. The node calls onWake before it proposes the reattachment.
func (s *recordingSeat) onWake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving {
		return
	}
	h := s.seat.Holds()
	switch {
	case s.reattaching != nil && h.Attached:
		if h.Nick.Key == s.reattaching.Name {
			s.w.rec.end(s.reattaching, func(op *Op) {
				op.Outcome, op.Token, op.Session, op.Inc = OK, h.Token, h.Session, h.Session.Incarnation
			})
			s.possibleNames = []string{h.Nick.Key}
		}
		s.name, s.reattaching = h.Nick.Key, nil
	case s.reattaching != nil && h.Refused != nil:
		s.w.rec.end(s.reattaching, func(op *Op) { setRefusal(op, *h.Refused) })
		s.reattaching, s.name, s.possibleNames, s.dead = nil, "", nil, true
	case s.reattaching != nil:
	case h.Attached:
		s.name = h.Nick.Key
	case s.name != "" && h.Refused == nil:
		op := s.newOp(Reattach)
		op.Name = s.name
		s.reattaching = s.w.rec.begin(op)
		s.reattachments++
	case s.name != "":
		s.name, s.dead = "", true
	}
}

func setRefusal(op *Op, a fsm.Answer) {
	op.Outcome, op.Code, op.Inc = Refused, a.Code, a.From
	if a.Refusal != nil && a.Refusal.Conflict.State != lease.Free {
		op.ObservedNicks = []ObservedNick{newObservedNick(a.Refusal.Conflict.Nick.Key, a.Refusal.Conflict, false)}
	}
}

func newObservedNick(name string, st lease.Status, liveComplete bool) ObservedNick {
	return ObservedNick{Name: name, State: st.State, Owner: st.Owner, Token: st.Token, Until: st.Until,
		LiveSessions: slices.Clone(st.Live), LiveComplete: liveComplete}
}

// setOutcome records an answer or an error.
func setOutcome(op *Op, a fsm.Answer, err error) {
	switch {
	case err == nil && a.Code == fsm.OK:
		op.Outcome, op.Inc, op.Event = OK, a.From, a.Event
	case err == nil:
		setRefusal(op, a)
	case errors.Is(err, cluster.ErrUnknown):
		op.Outcome, op.Err = Unknown, err.Error()
		op.Abandoned, op.Return, op.Done = op.Return, never, never
	default:
		op.Outcome, op.Err = Unsent, err.Error()
	}
}

// clusterTime returns the cluster time that the process has applied.
func (p process) clusterTime() (now id.Time) {
	p.node.View(func(st *fsm.State) { now = st.Time() })
	return now
}

// claim claims a nickname and reports whether the claim was granted.
func (s *recordingSeat) claim(name string, timeout time.Duration) bool {
	op := s.newOp(Claim)
	op.Name = name
	s.mu.Lock()
	reattachments := s.reattachments
	op.PriorNicks = slices.Clone(s.possibleNames)
	sure := s.name != "" && len(s.possibleNames) == 1 && s.reattaching == nil
	s.mu.Unlock()
	s.w.rec.begin(op)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	a, err := s.seat.Claim(ctx, sim.Nick(name))
	cancel()
	clock := s.proc.clusterTime()
	h := s.seat.Holds()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.w.rec.end(op, func(op *Op) {
		setOutcome(op, a, err)
		op.ClusterTime = clock
		op.PriorNickCertain = sure && reattachments == s.reattachments
		if op.Outcome == OK {
			op.Token = a.Token
			if h.Session.Incarnation == a.From {
				op.Session = h.Session
			}
		}
	})
	switch op.Outcome {
	case OK:
		s.name, s.possibleNames = name, []string{name}
		return true
	case Refused:
		s.dead = s.dead || a.Code == fsm.NoSession || a.Code == fsm.Exists
	case Unknown:
		if !slices.Contains(s.possibleNames, name) {
			s.possibleNames = append(s.possibleNames, name)
		}
	}
	return false
}

// leave leaves the seat. It returns the session and nickname that the seat held, and whether the session has
// certainly ended.
func (s *recordingSeat) leave(quit bool, timeout time.Duration) (held cluster.Holding, ended bool) {
	held = s.seat.Holds()
	op := s.newOp(Leave)
	op.Quit = quit
	s.mu.Lock()
	s.leaving = true
	op.PriorNicks, op.Name = slices.Clone(s.possibleNames), s.name
	s.mu.Unlock()
	select {
	case <-s.proc.ended:
		return held, false
	default:
	}
	s.w.rec.begin(op)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	how := fsm.LinkLost
	if quit {
		how = fsm.ReleasedNick
	}
	a, err := s.seat.Leave(ctx, how)
	cancel()
	clock := s.proc.clusterTime()
	s.w.rec.end(op, func(op *Op) {
		setOutcome(op, a, err)
		op.ClusterTime, op.Session = clock, held.Session
	})
	return held, op.Outcome == OK
}

// post sends a message. done is closed when the outcome is known.
func (s *recordingSeat) post(text string) (done chan struct{}, held cluster.Holding) {
	done = make(chan struct{})
	h := s.seat.Holds()
	op := s.newOp(Post)
	op.Text = text
	s.w.rec.begin(op)
	s.seat.Do(func(session id.Session, token id.Token) fsm.Command {
		if session == h.Session && token == h.Token {
			op.Name = h.Nick.Key
			held = h
		}
		op.Session, op.Token = session, token
		return fsm.Post{Session: session, Token: token, Room: room, Text: text}
	}, func(a fsm.Answer, err error) {
		s.w.rec.end(op, func(op *Op) { setOutcome(op, a, err) })
		close(done)
	})
	s.w.rec.markAbandoned(op)
	return done, held
}
