package peer

import (
	"context"
	"errors"
	"net"
	"time"

	"moniker/fsm/id"
)

const (
	absentAfter = 4 * time.Second // longer than a restart, and shorter than two rounds of the survey
	absentAgain = 10 * time.Minute
)

// absence is a node that has not answered since a request for its report failed.
type absence struct {
	since, loggedAt time.Duration // boot clock; loggedAt is zero until it is logged
}

// recordSilence records that a node has sent no report, and logs that if it lasts.
func (p *Peers) recordSilence(node id.Node, why error) {
	if errors.Is(why, context.Canceled) || p.env.IsEnding() || p.env.Removed.IsSet() || p.view.IsRemoved(node) {
		return
	}
	now := p.env.Clock.Boot()
	p.mu.Lock()
	a, known := p.absent[node]
	if !known {
		a.since = now
	}
	due := now-a.since >= absentAfter && (a.loggedAt == 0 || now-a.loggedAt >= absentAgain)
	if due {
		a.loggedAt = now
	}
	p.absent[node] = a
	p.mu.Unlock()
	if op := new(net.OpError); errors.As(why, &op) {
		why = op.Err // without the advice, which is for an address that was typed
	}
	if due {
		p.env.Log.Warn(p.view.NameOf(node)+" does not answer", "at", p.Address(node), "for", (now - a.since).Round(time.Second), "why", why)
	}
}

// recordAnswer records that a node has answered a call, and logs the end of its absence.
func (p *Peers) recordAnswer(node id.Node) {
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
