package incarnation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
)

// Read positions travel in renewals, which every feature level understands. A seat keeps a position
// until the state has it, so a renewal that is lost loses none.
const (
	// readRounds is how often in the time between two renewals the positions of all seats are collected.
	readRounds = 3
	// maxReadRenewals is how many renewals with positions are in flight at a time. They share the leader's
	// queue with the renewals of other nodes, which must always fit.
	maxReadRenewals = 8
)

// readQueue has the positions that were collected and not sent yet. It belongs to the goroutine of
// Keeper.Run.
type readQueue struct {
	seats     *Seats
	inc       id.Incarnation
	waiting   []fsm.Position
	collected time.Duration // boot clock
}

// next returns the positions for the next renewals of inc, when all earlier ones are applied. It collects
// again only when none waits, so that each seat gets its turn.
func (q *readQueue) next(inc id.Incarnation, period, now time.Duration) [][]fsm.Position {
	if q.inc != inc || (len(q.waiting) == 0 && now-q.collected >= period/readRounds) {
		q.inc = inc
		q.waiting = nil
		q.collected = now
		for _, s := range q.seats.list() {
			if h := s.Holds(); h.Attached && h.Session.Incarnation == inc {
				q.waiting = append(q.waiting, s.positions()...)
			}
		}
	}
	n := min(len(q.waiting), maxReadRenewals*fsm.MaxReads)
	some := q.waiting[:n]
	q.waiting = q.waiting[n:]
	return slices.Collect(slices.Chunk(some, fsm.MaxReads))
}

// Read records how far the user has read a place. The position is sent within a third of the time
// between two renewals, or with Leave.
func (s *Seat) Read(place string, at id.Event) {
	s.mu.Lock()
	if at.After(s.unreported[place]) {
		s.unreported[place] = at
	}
	s.mu.Unlock()
}

// positions returns the read positions that the state lacks, the oldest first. It forgets those that
// the state has or would not accept.
func (s *Seat) positions() (all []fsm.Position) {
	s.mu.Lock()
	none := len(s.unreported) == 0
	s.mu.Unlock()
	if none {
		return nil
	}
	s.seats.machine.View(func(st *fsm.State) {
		s.mu.Lock()
		defer s.mu.Unlock()
		maps.DeleteFunc(s.unreported, func(place string, at id.Event) bool {
			p := fsm.Position{Session: s.holding.Session.Number, Place: place, At: at}
			if !st.Advances(s.who, p) {
				return true
			}
			all = append(all, p)
			return false
		})
	})
	slices.SortFunc(all, func(a, b fsm.Position) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Place, b.Place)) })
	return all
}

// lastPositions returns the positions for the command that ends the session. While they are too many
// for one command it waits for renewals, until ctx ends.
func (s *Seat) lastPositions(ctx context.Context) []fsm.Position {
	for {
		changed, all := s.seats.machine.Changed(), s.positions()
		if len(all) <= fsm.MaxReads || !s.Holds().Attached || ctx.Err() != nil {
			return all[:min(len(all), fsm.MaxReads)]
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// overtaken wakes the seat of a session whose user has read further at another terminal.
func (all *Seats) overtaken(session id.Session) {
	all.mu.Lock()
	s := all.byID[session]
	all.mu.Unlock()
	if s != nil {
		s.wake()
	}
}
