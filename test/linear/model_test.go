package linear

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// manualHistory builds a history by hand. Its operations do not overlap, except for those without
// an answer.
type manualHistory struct {
	h     History
	order int64
}

func newManualHistory() *manualHistory {
	return &manualHistory{h: History{TTL: ttl, Grace: grace, Complete: true}}
}

// add adds an operation on the name ann that takes no time, and returns it for changes.
func (s *manualHistory) add(at time.Duration, op Op) *Op {
	op.ID, op.At, op.Done = len(s.h.Ops), at, at
	op.Call, op.Return = s.order+1, s.order+2
	s.order += 2
	if op.Name == "" && op.Kind != Read {
		op.Name = "ann"
	}
	op.Process = 1
	if op.Outcome == Unknown {
		op.Return, op.Done, op.GaveUp = never, never, op.Call+1
	}
	if op.Kind == Leave {
		op.From = []string{"ann"}
	}
	s.h.Ops = append(s.h.Ops, op)
	s.h.Settled, s.h.SettledAt = s.order+1, at
	return &s.h.Ops[len(s.h.Ops)-1]
}

// takeOp is an accepted claim through the node with that incarnation.
func takeOp(who id.Identity, seat int, inc id.Incarnation, token id.Token) Op {
	return Op{Kind: Take, Outcome: OK, Who: who, Seat: seat, Node: nodeOf(inc), Inc: inc, Token: token, Session: id.Session{Incarnation: inc, Number: uint64(seat)}}
}

func nodeOf(inc id.Incarnation) string { return "n" + string(rune('0'+inc)) }

func unansweredTakeOp(who id.Identity, seat int, inc id.Incarnation) Op {
	return Op{Kind: Take, Outcome: Unknown, Who: who, Seat: seat, Node: nodeOf(inc)}
}

func postOp(who id.Identity, seat int, inc id.Incarnation, token id.Token) Op {
	op := takeOp(who, seat, inc, token)
	op.Kind = Post
	return op
}

func leaveOp(who id.Identity, seat int, inc id.Incarnation, quit bool) Op {
	op := takeOp(who, seat, inc, 0)
	op.Kind, op.Quit = Leave, quit
	return op
}

func readOp(state lease.State, who id.Identity, token id.Token, live int) Op {
	return Op{Kind: Read, Outcome: OK, Node: "n3", Seen: []Seen{{Name: "ann", State: state, Owner: who, Token: token, Live: make([]id.Session, live), Whole: true}}}
}

func refusedTakeOp(who id.Identity, seat int, inc id.Incarnation) Op {
	op := takeOp(who, seat, inc, 0)
	op.Outcome, op.Code = Refused, fsm.Taken
	return op
}

// TestModelOfOwnership checks short histories. Most come in pairs: a correct one, and the same
// with a law broken.
func TestModelOfOwnership(t *testing.T) {
	const amy, ben, cat = id.Identity("amy"), id.Identity("ben"), id.Identity("cat")
	sec := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	over := (ttl + grace).Seconds()
	for _, c := range []struct {
		name  string
		sound bool
		tell  func(s *manualHistory)
	}{
		{"ben has it once amy's node was silent for ttl and grace", true, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 1))
			s.add(sec(10), postOp(amy, 1, 1, 1))
			s.add(sec(10+over), takeOp(ben, 2, 2, 2))
		}},
		{"ben has it a moment before", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 1))
			s.add(sec(10), postOp(amy, 1, 1, 1))
			s.add(sec(10+over-0.01), takeOp(ben, 2, 2, 2))
		}},
		{"another seat's post through amy's node is a sign of its life", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 1))
			s.add(sec(9), Op{Kind: Post, Name: "bob", Outcome: OK, Who: cat, Seat: 9, Node: "n1", Inc: 1})
			s.add(sec(9+over-0.01), takeOp(ben, 2, 2, 2))
		}},
		{"it is in grace once amy's node was silent for ttl", true, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 1))
			s.add(ttl, readOp(lease.Grace, amy, 1, 0))
		}},
		{"it is in grace before", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 1))
			s.add(ttl-1, readOp(lease.Grace, amy, 1, 0))
		}},
		{"what ben asked for and was never told of takes effect after the lease", true, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 1))
			s.add(sec(1), unansweredTakeOp(ben, 2, 2))
			s.add(sec(over), readOp(lease.Held, ben, 2, 1))
		}},
		{"what ben was never told of licenses no early end, for ben", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 1))
			s.add(sec(1), unansweredTakeOp(ben, 2, 2))
			s.add(sec(2), readOp(lease.Held, ben, 2, 1))
		}},
		{"nor for cat", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 1))
			s.add(sec(1), unansweredTakeOp(ben, 2, 2))
			s.add(sec(2), unansweredTakeOp(amy, 3, 2))
			s.add(sec(3), takeOp(cat, 4, 3, 2))
		}},
		{"nor the end of what ben was never told of", false, func(s *manualHistory) {
			s.add(sec(0), unansweredTakeOp(ben, 2, 2))
			s.add(sec(1), readOp(lease.Held, ben, 1, 1))
			s.add(sec(2), takeOp(cat, 4, 3, 2))
		}},
		{"amy comes back in grace, under her token", true, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, false))
			s.add(sec(2), takeOp(amy, 2, 2, 7))
		}},
		{"under another one", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, false))
			s.add(sec(2), takeOp(amy, 2, 2, 8))
		}},
		{"she is told that it is taken", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, false))
			s.add(sec(2), refusedTakeOp(amy, 2, 2))
		}},
		{"she quits, and ben has it at once", true, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, true))
			s.add(sec(1), takeOp(ben, 2, 2, 8))
		}},
		{"under a token of the past", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, true))
			s.add(sec(1), takeOp(ben, 2, 2, 7))
		}},
		{"she quits in one terminal of two, and it is hers", true, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(0), takeOp(amy, 2, 2, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, true))
			s.add(sec(1), refusedTakeOp(ben, 3, 3))
			s.add(sec(1), postOp(amy, 2, 2, 7))
		}},
		{"and ben has it", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(0), takeOp(amy, 2, 2, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, true))
			s.add(sec(1), takeOp(ben, 3, 3, 8))
		}},
		{"she speaks from a seat she has left", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(0), takeOp(amy, 2, 2, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, false))
			s.add(sec(1), postOp(amy, 1, 1, 7))
		}},
		{"she speaks after her name has moved on", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(over), takeOp(ben, 2, 2, 8))
			s.add(sec(over), postOp(amy, 1, 1, 7))
		}},
		{"her node starts again, and it is in grace at once", true, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.h.Endings = []Ending{{Node: "n1", Process: 1, At: sec(1)}}
			s.add(sec(1), readOp(lease.Grace, amy, 7, 0))
			s.add(sec(1)+grace, takeOp(ben, 2, 2, 8))
		}},
		{"her node starts again, and ben does not wait for grace", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.h.Endings = []Ending{{Node: "n1", Process: 1, At: sec(1)}}
			s.add(sec(1)+grace-1, takeOp(ben, 2, 2, 8))
		}},
		{"a ghost: somebody is on it whom nobody put there", false, func(s *manualHistory) {
			s.add(sec(0), takeOp(amy, 1, 1, 7))
			s.add(sec(1), readOp(lease.Held, amy, 7, 2))
		}},
		{"ben is refused what is free", false, func(s *manualHistory) {
			s.add(sec(0), refusedTakeOp(ben, 1, 1))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newManualHistory()
			c.tell(s)
			found := checkNames(&s.h, checkTime)
			undecided := len(found) > 0 && found[0].Undecided
			if undecided || (len(found) == 0) != c.sound {
				t.Errorf("found %v, want it sound: %v\n%s", found, c.sound, s.h.Text())
			}
		})
	}
}
