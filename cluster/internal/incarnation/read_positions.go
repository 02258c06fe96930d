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

// Read positions are piggybacked on lease renewals. A seat retains a position until the state machine has stored it, so
// a lost renewal does not lose any position.
const (
	// collectionsPerRenewal is how many times per renewal interval the read positions of all seats are collected.
	collectionsPerRenewal = 3
	// maxCollectionInterval keeps a long lease.ttl from delaying read positions, because a message that was read would
	// then be pushed.
	maxCollectionInterval = 1200 * time.Millisecond
	// maxReadRenewals limits how many renewals with read positions may be in flight. The limit leaves space in the
	// leader's queue for the lease renewals of other nodes.
	maxReadRenewals = 8
)

// readPositionQueue holds read positions that have been collected but not yet sent. Only the goroutine of Renewer.Run
// uses it.
type readPositionQueue struct {
	seats       *Seats
	inc         id.Incarnation
	waiting     []fsm.Position
	collectedAt time.Duration // when positions were last collected, on the boot clock
}

// nextBatches returns the next read positions to send, one batch per renewal. It is called when all earlier renewals
// have been applied. It collects new positions only when the queue is empty, so that no seat is starved.
func (q *readPositionQueue) nextBatches(inc id.Incarnation, period, now time.Duration) [][]fsm.Position {
	if q.inc != inc || (len(q.waiting) == 0 && now >= q.nextCollection(period)) {
		q.inc = inc
		q.waiting = nil
		q.collectedAt = now
		for _, s := range q.seats.list() {
			if h := s.Holds(); h.Attached && h.Session.Incarnation == inc {
				q.waiting = append(q.waiting, s.unreportedReadPositions()...)
			}
		}
	}
	n := min(len(q.waiting), maxReadRenewals*fsm.MaxReads)
	some := q.waiting[:n]
	q.waiting = q.waiting[n:]
	return slices.Collect(slices.Chunk(some, fsm.MaxReads))
}

// nextCollection returns when positions are next collected, on the boot clock.
func (q *readPositionQueue) nextCollection(period time.Duration) time.Duration {
	return q.collectedAt + min(period/collectionsPerRenewal, maxCollectionInterval)
}

// Read records the user's read position in a room or direct conversation. The position is sent to the leader within
// maxCollectionInterval, or when the session ends.
func (s *Seat) Read(place string, at id.Event) {
	s.mu.Lock()
	if at.After(s.unreported[place]) {
		s.unreported[place] = at
	}
	s.mu.Unlock()
}

// unreportedReadPositions returns the read positions that the state machine does not have yet, oldest first. It also
// deletes from the seat any positions that the state machine already has or would reject.
func (s *Seat) unreportedReadPositions() (all []fsm.Position) {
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
			if !st.Advances(s.identity, p) {
				return true
			}
			all = append(all, p)
			return false
		})
	})
	slices.SortFunc(all, func(a, b fsm.Position) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Place, b.Place)) })
	return all
}

// finalReadPositions returns the read positions to include in the command that ends the session. If the positions do
// not fit in one command, it first waits until lease renewals have carried the excess to the leader, or until ctx
// ends.
func (s *Seat) finalReadPositions(ctx context.Context) []fsm.Position {
	for {
		changed, all := s.seats.machine.Changed(), s.unreportedReadPositions()
		if len(all) <= fsm.MaxReads || !s.Holds().Attached || ctx.Err() != nil {
			return all[:min(len(all), fsm.MaxReads)]
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// onReadInOtherSession wakes the session's seat after the user's read position has advanced in another session.
func (ss *Seats) onReadInOtherSession(session id.Session) {
	ss.mu.Lock()
	s := ss.byID[session]
	ss.mu.Unlock()
	if s != nil {
		s.wake()
	}
}
