package peer

import (
	"context"
	"errors"
	"net"
	"time"

	"moniker/fsm/id"
)

const (
	logAbsenceAfter    = 4 * time.Second // longer than a restart, and shorter than two rounds of the survey
	logAbsenceInterval = 10 * time.Minute
)

// peerOutage tracks how long a node has been unresponsive, starting at the first failed request for its report.
type peerOutage struct {
	since, loggedAt time.Duration // boot clock times; loggedAt is zero until the first warning
}

// recordNoResponse records a failed request for a node's report, and logs a warning if the node stays unresponsive.
func (p *Peers) recordNoResponse(node id.Node, err error) {
	if errors.Is(err, context.Canceled) || p.env.IsStopping() || p.env.Removed.IsSet() || p.view.IsRemoved(node) {
		return
	}
	now := p.env.Clock.Boot()
	p.mu.Lock()
	a, known := p.absent[node]
	if !known {
		a.since = now
	}
	due := now-a.since >= logAbsenceAfter && (a.loggedAt == 0 || now-a.loggedAt >= logAbsenceInterval)
	if due {
		a.loggedAt = now
	}
	p.absent[node] = a
	p.mu.Unlock()
	if op := new(net.OpError); errors.As(err, &op) {
		err = op.Err // strip the advice, which is meant for addresses typed by an operator
	}
	if due {
		p.env.Log.Warn(p.view.NameOf(node)+" does not answer", "at", p.Address(node), "for", (now - a.since).Round(time.Second), "why", err)
	}
}

// recordResponse records that a node has answered a call, and logs the end of its absence.
func (p *Peers) recordResponse(node id.Node) {
	now := p.env.Clock.Boot()
	p.mu.Lock()
	p.answeredAt[node] = now
	a := p.absent[node]
	delete(p.absent, node)
	p.mu.Unlock()
	if a.loggedAt != 0 {
		p.env.Log.Info(p.view.NameOf(node)+" answers again", "after", (now - a.since).Round(time.Second))
	}
}
