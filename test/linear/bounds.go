package linear

import (
	"cmp"
	"slices"
	"time"

	"moniker/fsm/id"
)

// lifetimeBounds computes a lower bound on the lifetime of each incarnation from the clients' observations.
type lifetimeBounds struct {
	h            *History
	incarnations map[id.Incarnation]incarnationLifetime
	executed     []Op // operations that the state machine executed, ordered by Op.Return
}

// incarnationLifetime holds the known bounds on the lifetime of one incarnation.
type incarnationLifetime struct {
	node        string
	process     int
	lastRenewal time.Duration // lower bound on when the last command that renewed the lease was sent
	earliestEnd time.Duration // lower bound on when the incarnation ended
}

func newLifetimeBounds(h *History) *lifetimeBounds {
	b := &lifetimeBounds{h: h, incarnations: map[id.Incarnation]incarnationLifetime{}}
	for _, op := range h.Ops {
		if !op.wasExecuted() {
			continue
		}
		b.executed = append(b.executed, op)
		l, known := b.incarnations[op.Inc]
		if !known {
			l = incarnationLifetime{node: op.Node, process: op.Process, lastRenewal: op.At}
		}
		l.lastRenewal = max(l.lastRenewal, op.At)
		b.incarnations[op.Inc] = l
	}
	slices.SortFunc(b.executed, func(x, y Op) int { return cmp.Compare(x.Return, y.Return) })
	for inc, l := range b.incarnations {
		l.earliestEnd = l.lastRenewal + h.TTL
		for _, e := range h.Terminations {
			if e.Node == l.node && e.Process == l.process {
				l.earliestEnd = min(l.earliestEnd, e.At)
			}
		}
		b.incarnations[inc] = l
	}
	return b
}

// wasExecuted reports whether the state machine executed the operation as part of its node's command stream.
// Executing such a command renews the node's lease.
func (op Op) wasExecuted() bool {
	return op.Inc != 0 && op.Kind != Read && (op.Outcome == OK || op.Outcome == Refused)
}

// earliestEnd returns the earliest time at which a session created by op can have expired. This is one TTL after its
// node's last lease renewal, unless the node was restarted, stopped or removed sooner. Creating the session counts as
// a renewal.
func (b *lifetimeBounds) earliestEnd(op Op) time.Duration {
	own := op.At + b.h.TTL
	for _, e := range b.h.Terminations {
		if e.Node == op.Node && e.Process == op.Process && e.At < own {
			own = max(op.At, e.At)
		}
	}
	if l, ok := b.incarnations[op.Inc]; ok && op.Inc != 0 {
		return max(own, l.earliestEnd)
	}
	return own
}

// effectDeadline returns the sequence number and the time after which an operation with an unknown outcome can no
// longer take effect. The deadline passes when a later command in the node's stream is executed, when the client
// leaves the seat, or when the node's next process registers.
func (b *lifetimeBounds) effectDeadline(op Op) (int64, time.Duration) {
	at, when := b.h.Quiesced, b.h.QuiescedAt
	for _, o := range b.executed {
		if o.Return >= at {
			break
		}
		laterInStream := op.Kind != Reattach && o.Node == op.Node && o.Process == op.Process && o.Call > op.Abandoned
		laterProcess := o.Node == op.Node && o.Process > op.Process // registering a new process invalidates the previous process's commands
		left := o.Kind == Leave && o.Seat == op.Seat && o.Call > op.Call
		if laterInStream || laterProcess || left {
			return o.Return, o.Done
		}
	}
	return at, when
}
