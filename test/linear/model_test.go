package linear

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// historyBuilder builds a history by hand. Its operations do not overlap, except for those without
// an answer.
type historyBuilder struct {
	h     History
	order int64
}

func newHistoryBuilder() *historyBuilder {
	return &historyBuilder{h: History{TTL: ttl, Grace: grace, Complete: true}}
}

// add appends an instantaneous operation, by default on the nickname "ann". It returns the operation so that the
// caller can modify it.
func (b *historyBuilder) add(at time.Duration, op Op) *Op {
	op.ID, op.At, op.Done = len(b.h.Ops), at, at
	op.Call, op.Return = b.order+1, b.order+2
	b.order += 2
	if op.Name == "" && op.Kind != Read {
		op.Name = "ann"
	}
	op.Process = 1
	if op.Outcome == Unknown {
		op.Return, op.Done, op.Abandoned = never, never, op.Call+1
	}
	if op.Kind == Leave {
		op.PriorNicks = []string{"ann"}
	}
	b.h.Ops = append(b.h.Ops, op)
	b.h.Quiesced, b.h.QuiescedAt = b.order+1, at
	return &b.h.Ops[len(b.h.Ops)-1]
}

// claimOp returns a granted claim through the node with incarnation inc.
func claimOp(identity id.Identity, seat int, inc id.Incarnation, token id.Token) Op {
	return Op{Kind: Claim, Outcome: OK, Identity: identity, Seat: seat, Node: nodeName(inc), Inc: inc,
		Token: token, Session: id.Session{Incarnation: inc, Number: uint64(seat)}}
}

func nodeName(inc id.Incarnation) string { return "n" + string(rune('0'+inc)) }

func unansweredClaimOp(identity id.Identity, seat int, inc id.Incarnation) Op {
	return Op{Kind: Claim, Outcome: Unknown, Identity: identity, Seat: seat, Node: nodeName(inc)}
}

func postOp(identity id.Identity, seat int, inc id.Incarnation, token id.Token) Op {
	op := claimOp(identity, seat, inc, token)
	op.Kind = Post
	return op
}

func leaveOp(identity id.Identity, seat int, inc id.Incarnation, quit bool) Op {
	op := claimOp(identity, seat, inc, 0)
	op.Kind, op.Quit = Leave, quit
	return op
}

func readOp(state lease.State, identity id.Identity, token id.Token, live int) Op {
	return Op{Kind: Read, Outcome: OK, Node: "n3",
		ObservedNicks: []ObservedNick{{Name: "ann", State: state, Owner: identity, Token: token, LiveSessions: make([]id.Session, live), LiveComplete: true}}}
}

func refusedClaimOp(identity id.Identity, seat int, inc id.Incarnation) Op {
	op := claimOp(identity, seat, inc, 0)
	op.Outcome, op.Code = Refused, fsm.Taken
	return op
}

// TestOwnershipModelAcceptsOnlyCorrectHistories checks short hand-written histories. Most come in pairs of a correct
// history and a variant that violates an invariant.
func TestOwnershipModelAcceptsOnlyCorrectHistories(t *testing.T) {
	const amy, ben, cat = id.Identity("amy"), id.Identity("ben"), id.Identity("cat")
	sec := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	over := (ttl + grace).Seconds()
	for _, c := range []struct {
		name  string
		valid bool
		build func(s *historyBuilder)
	}{
		{"ben has it once amy's node was silent for ttl and grace", true, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 1))
			s.add(sec(10), postOp(amy, 1, 1, 1))
			s.add(sec(10+over), claimOp(ben, 2, 2, 2))
		}},
		{"ben has it a moment before", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 1))
			s.add(sec(10), postOp(amy, 1, 1, 1))
			s.add(sec(10+over-0.01), claimOp(ben, 2, 2, 2))
		}},
		{"another seat's post through amy's node is a sign of its life", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 1))
			s.add(sec(9), Op{Kind: Post, Name: "bob", Outcome: OK, Identity: cat, Seat: 9, Node: "n1", Inc: 1})
			s.add(sec(9+over-0.01), claimOp(ben, 2, 2, 2))
		}},
		{"it is in grace once amy's node was silent for ttl", true, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 1))
			s.add(ttl, readOp(lease.Grace, amy, 1, 0))
		}},
		{"it is in grace before", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 1))
			s.add(ttl-1, readOp(lease.Grace, amy, 1, 0))
		}},
		{"what ben asked for and was never told of takes effect after the lease", true, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 1))
			s.add(sec(1), unansweredClaimOp(ben, 2, 2))
			s.add(sec(over), readOp(lease.Held, ben, 2, 1))
		}},
		{"what ben was never told of licenses no early end, for ben", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 1))
			s.add(sec(1), unansweredClaimOp(ben, 2, 2))
			s.add(sec(2), readOp(lease.Held, ben, 2, 1))
		}},
		{"nor for cat", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 1))
			s.add(sec(1), unansweredClaimOp(ben, 2, 2))
			s.add(sec(2), unansweredClaimOp(amy, 3, 2))
			s.add(sec(3), claimOp(cat, 4, 3, 2))
		}},
		{"nor the end of what ben was never told of", false, func(s *historyBuilder) {
			s.add(sec(0), unansweredClaimOp(ben, 2, 2))
			s.add(sec(1), readOp(lease.Held, ben, 1, 1))
			s.add(sec(2), claimOp(cat, 4, 3, 2))
		}},
		{"amy comes back in grace, under her token", true, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, false))
			s.add(sec(2), claimOp(amy, 2, 2, 7))
		}},
		{"under another one", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, false))
			s.add(sec(2), claimOp(amy, 2, 2, 8))
		}},
		{"she is told that it is taken", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, false))
			s.add(sec(2), refusedClaimOp(amy, 2, 2))
		}},
		{"she quits, and ben has it at once", true, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, true))
			s.add(sec(1), claimOp(ben, 2, 2, 8))
		}},
		{"under a token of the past", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, true))
			s.add(sec(1), claimOp(ben, 2, 2, 7))
		}},
		{"she quits in one terminal of two, and it is hers", true, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(0), claimOp(amy, 2, 2, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, true))
			s.add(sec(1), refusedClaimOp(ben, 3, 3))
			s.add(sec(1), postOp(amy, 2, 2, 7))
		}},
		{"and ben has it", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(0), claimOp(amy, 2, 2, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, true))
			s.add(sec(1), claimOp(ben, 3, 3, 8))
		}},
		{"she speaks from a seat she has left", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(0), claimOp(amy, 2, 2, 7))
			s.add(sec(1), leaveOp(amy, 1, 1, false))
			s.add(sec(1), postOp(amy, 1, 1, 7))
		}},
		{"she speaks after her name has moved on", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(over), claimOp(ben, 2, 2, 8))
			s.add(sec(over), postOp(amy, 1, 1, 7))
		}},
		{"her node starts again, and it is in grace at once", true, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.h.Terminations = []Termination{{Node: "n1", Process: 1, At: sec(1)}}
			s.add(sec(1), readOp(lease.Grace, amy, 7, 0))
			s.add(sec(1)+grace, claimOp(ben, 2, 2, 8))
		}},
		{"her node starts again, and ben does not wait for grace", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.h.Terminations = []Termination{{Node: "n1", Process: 1, At: sec(1)}}
			s.add(sec(1)+grace-1, claimOp(ben, 2, 2, 8))
		}},
		{"a ghost: somebody is on it whom nobody put there", false, func(s *historyBuilder) {
			s.add(sec(0), claimOp(amy, 1, 1, 7))
			s.add(sec(1), readOp(lease.Held, amy, 7, 2))
		}},
		{"ben is refused what is free", false, func(s *historyBuilder) {
			s.add(sec(0), refusedClaimOp(ben, 1, 1))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newHistoryBuilder()
			c.build(s)
			found := checkOwnership(&s.h)
			undecided := len(found) > 0 && found[0].Class == Undecided
			if undecided || (len(found) == 0) != c.valid {
				t.Errorf("found %v, want it sound: %v\n%s", found, c.valid, s.h.Text())
			}
		})
	}
}

func TestSearchThatGivesUpIsUndecided(t *testing.T) {
	s := newHistoryBuilder()
	for seat := range 5 {
		s.add(0, unansweredClaimOp("amy", seat+1, 1))
	}
	s.add(time.Second, readOp(lease.Held, "ben", 1, 1))
	m := newOwnershipModel(&s.h)
	for maxWork, want := range map[int]Class{maxSearchWork: Violation, 1000: Undecided} {
		m.maxWork = maxWork
		if found := m.checkNick("ann", m.partition(&s.h)["ann"]); len(found) != 1 || found[0].Class != want {
			t.Errorf("with the limit %d: found %+v, want the class %d", maxWork, found, want)
		}
	}
}
