package leader

import (
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/replica"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	maxHold        = 250 * time.Millisecond // how long a renewal may wait for the renewals of the other nodes
	holdTTLDivisor = 40                     // a hold also takes at most this fraction of the TTL
)

// renewalHold delays the first renewals of a round until the others have arrived, so that an idle cluster writes one
// entry in each round instead of one for each node. A renewal with read positions does not wait. Like any other command,
// it ends the hold and shares the entry. The zero value holds nothing.
type renewalHold struct {
	count int           // queued renewals that may wait
	since time.Duration // when the first of them arrived, on the monotonic clock
}

// add records that a renewal that may wait was queued.
func (h *renewalHold) add(mono time.Duration) {
	if h.count == 0 {
		h.since = mono
	}
	h.count++
}

// left returns how much longer the renewals may wait. It is not positive if every node has renewed, or if a lease has
// not been renewed under this leader. The limit counts from the first renewal, or from when the oldest lease was due
// for its renewal if that is earlier. Any deadline in the state counts as a lease's, so a hold never delays a Tick.
func (h renewalHold) left(sum replica.Summary, now id.Time, mono time.Duration) time.Duration {
	if h.count >= sum.LiveLeases || sum.NeedsTimestamps {
		return 0
	}
	limit := min(maxHold, sum.LeaseTTL/holdTTLDivisor)
	leftWhenDue := sum.LeaseTTL - sum.LeaseTTL/fsm.RenewalsPerTTL
	overdue := leftWhenDue - base.Duration(sum.NextDeadline.Sub(now))
	return limit - max(mono-h.since, overdue)
}

// carriesReadPositions reports whether an encoded renewal has read positions, for which other sessions wait.
func carriesReadPositions(proposal []byte) bool {
	renew, _ := fsm.DecodeProposal(wire.NewDecoder(proposal)).Command.(fsm.Renew)
	return len(renew.Reads) > 0
}
