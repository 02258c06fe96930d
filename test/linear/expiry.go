package linear

import (
	"fmt"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// expirySlack is the tolerance that the invariant "Never late" adds to leases and grace periods.
const expirySlack = time.Second

// maxClusterTimeLead bounds how far the leader's cluster time can be ahead of the newest applied entry's timestamp.
// It is used to estimate the cluster time at which a node's outage starts.
const maxClusterTimeLead = 3 * time.Second

// clusterDuration converts a duration to cluster time.
func clusterDuration(d time.Duration) id.Duration { return id.Duration(d / time.Microsecond) }

// checkExpiry uses the recorded reads to check that leases and grace periods do not expire late, measured in cluster
// time. If all sessions of a nickname are on unreachable nodes, the nickname must stop being held within two TTLs
// plus one second. A grace period must end at most one second late.
func checkExpiry(h *History) []Finding {
	b := newLifetimeBounds(h)
	var found []Finding
	for _, op := range h.Ops {
		if op.Kind != Read || op.Outcome != OK {
			continue
		}
		for _, s := range op.ObservedNicks {
			if s.State == lease.Grace && op.ClusterTime > s.Until.Add(clusterDuration(expirySlack)) {
				found = append(found, Finding{Checker: "late", Name: s.Name, Message: fmt.Sprintf(
					"%s is in grace until %.3fs, and it is %.3fs (#%d)", s.Name, seconds(s.Until), seconds(op.ClusterTime), op.ID)})
			}
			if reason, overdue := b.areAllSessionsOverdue(op, s); overdue {
				found = append(found, Finding{Checker: "late", Name: s.Name, Message: fmt.Sprintf(
					"%s is held at %.3fs (#%d), though %s", s.Name, seconds(op.ClusterTime), op.ID, reason)})
			}
		}
	}
	return found
}

func seconds(t id.Time) float64 { return float64(t) / 1e6 }

// areAllSessionsOverdue reports whether every session that holds the nickname should have expired.
func (b *lifetimeBounds) areAllSessionsOverdue(op Op, s ObservedNick) (reason string, overdue bool) {
	for _, sid := range s.LiveSessions {
		l, known := b.incarnations[sid.Incarnation]
		if !known {
			return "", false
		}
		reason, overdue = b.isLeaseOverdue(op, l)
		if !overdue {
			return "", false
		}
	}
	return reason, len(s.LiveSessions) > 0
}

// isLeaseOverdue reports whether a node's lease should have expired before the given read, because the node had been
// unreachable for too long.
func (b *lifetimeBounds) isLeaseOverdue(op Op, l incarnationLifetime) (string, bool) {
	for _, q := range b.h.Outages {
		deadline := q.ClusterTime.Add(clusterDuration(2*b.h.TTL + expirySlack + maxClusterTimeLead))
		if q.Node == l.node && l.process <= q.Process && op.At >= q.From && op.Done <= q.To && op.ClusterTime > deadline {
			return fmt.Sprintf("%s/%d can say nothing since %.3fs, when it was %.3fs at the latest", l.node, l.process, q.From.Seconds(), seconds(q.ClusterTime)), true
		}
	}
	return "", false
}
