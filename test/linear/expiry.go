package linear

import (
	"fmt"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// expirySlack is the tolerance that the law "Never late" adds to leases and grace periods.
const expirySlack = time.Second

// unappliedTime is how far a leader's cluster time may be ahead of all applied entries when a node
// falls silent.
const unappliedTime = 3 * time.Second

// clusterDuration converts a duration to cluster time.
func clusterDuration(d time.Duration) id.Duration { return id.Duration(d / time.Microsecond) }

// checkExpiry checks reads against the law "Never late", in cluster time. A name whose sessions
// are all on silent nodes stops being held within two TTLs and a second. A grace period ends at
// most a second late.
func checkExpiry(h *History) []Finding {
	b := newBounds(h)
	var found []Finding
	for _, op := range h.Ops {
		if op.Kind != Read || op.Outcome != OK {
			continue
		}
		for _, s := range op.Seen {
			if s.State == lease.Grace && op.Clock > s.Until.Add(clusterDuration(expirySlack)) {
				found = append(found, Finding{By: "late", Name: s.Name, What: fmt.Sprintf(
					"%s is in grace until %.3fs, and it is %.3fs (#%d)", s.Name, seconds(s.Until), seconds(op.Clock), op.ID)})
			}
			if why, dead := b.allOverdue(op, s); dead {
				found = append(found, Finding{By: "late", Name: s.Name, What: fmt.Sprintf(
					"%s is held at %.3fs (#%d), though %s", s.Name, seconds(op.Clock), op.ID, why)})
			}
		}
	}
	return found
}

func seconds(t id.Time) float64 { return float64(t) / 1e6 }

// allOverdue reports whether every session that holds the name should have expired.
func (b *bounds) allOverdue(op Op, s Seen) (why string, dead bool) {
	for _, sid := range s.Live {
		l, known := b.incarnations[sid.Incarnation]
		if !known {
			return "", false
		}
		why, dead = b.isOverdue(op, l)
		if !dead {
			return "", false
		}
	}
	return why, len(s.Live) > 0
}

// isOverdue reports whether the node had been silent for so long at the time of the read that its
// lease should have expired.
func (b *bounds) isOverdue(op Op, l incarnationLife) (string, bool) {
	for _, q := range b.h.Silences {
		over := q.Clock.Add(clusterDuration(2*b.h.TTL + expirySlack + unappliedTime))
		if q.Node == l.node && l.process <= q.Process && op.At >= q.From && op.Done <= q.To && op.Clock > over {
			return fmt.Sprintf("%s/%d can say nothing since %.3fs, when it was %.3fs at the latest", l.node, l.process, q.From.Seconds(), seconds(q.Clock)), true
		}
	}
	return "", false
}
