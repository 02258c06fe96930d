// Package frontadapter connects the SSH front end to a node. It adapts a cluster.Node to the interfaces of
// sshfront/chat/host, which must not import cluster.
package frontadapter

import (
	"context"
	"errors"
	"fmt"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/calls/push"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/fanout"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
)

// Health returns the health of a node, for host.Config.
func Health(n *cluster.Node) host.Health {
	h := n.Health()
	states := [...]host.HealthState{
		cluster.Starting: host.Starting, cluster.Serving: host.Serving, cluster.Waiting: host.Waiting,
		cluster.ReadOnly: host.ReadOnly, cluster.Lost: host.Lost,
	}
	return host.Health{State: states[h.State], For: h.For, Away: h.Away, Removed: h.Removed, Leader: h.Leader, DiskStalled: h.DiskStalled}
}

// PushReport returns a report that the cluster has carried.
func PushReport(r cluster.PushReport) pushstate.Report {
	return pushstate.Report{State: pushstate.State(r.State), Cause: r.Cause, TapFailure: r.TapFailure, ClosedTopic: r.ClosedTopic}
}

// PushReports returns a node as a push.Reports.
func PushReports(n *cluster.Node) push.Reports { return pushReportsAdapter{n} }

type pushReportsAdapter struct{ node *cluster.Node }

func (p pushReportsAdapter) Offer(own func() pushstate.Report) {
	p.node.ReportPush(func() cluster.PushReport {
		r := own()
		return cluster.PushReport{State: string(r.State), Cause: r.Cause, TapFailure: r.TapFailure, ClosedTopic: r.ClosedTopic}
	})
}

func (p pushReportsAdapter) OfVoters() map[string]pushstate.Report {
	all := map[string]pushstate.Report{}
	for name, r := range p.node.PushReports() {
		all[name] = PushReport(r)
	}
	return all
}

func (p pushReportsAdapter) Refresh() { p.node.RefreshReports() }

// Cluster returns a node as a host.Cluster.
func Cluster(n *cluster.Node) host.Cluster { return clusterAdapter{n} }

type clusterAdapter struct{ *cluster.Node }

func (c clusterAdapter) Open(identity id.Identity, key id.Fingerprint, wake func()) host.Seat {
	return seatAdapter{c.Node.Open(identity, key, wake)}
}

func (c clusterAdapter) Propose(ctx context.Context, command fsm.Command) (fsm.Answer, error) {
	a, err := c.Node.Propose(ctx, command)
	return a, toProposalError(err)
}

func (c clusterAdapter) Feed() fanout.Feed { return c.Node.Feed() }

type seatAdapter struct{ *cluster.Seat }

func (s seatAdapter) Claim(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	a, err := s.Seat.Claim(ctx, n)
	return a, toProposalError(err)
}

func (s seatAdapter) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	s.Seat.Do(build, func(a fsm.Answer, err error) { done(a, toProposalError(err)) })
}

func (s seatAdapter) Leave(ctx context.Context, how fsm.EndReason) (fsm.Answer, error) {
	a, err := s.Seat.Leave(ctx, how)
	return a, toProposalError(err)
}

func (s seatAdapter) Holds() host.Holding { return host.Holding(s.Seat.Holds()) }

// toProposalError translates an error from package cluster into one of the errors that package propose defines.
func toProposalError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrDiskFull):
		return fmt.Errorf("%w: %w", propose.ErrUnsent, propose.ErrDiskFull)
	case errors.Is(err, cluster.ErrBusy):
		return fmt.Errorf("%w: %w", propose.ErrUnsent, propose.ErrBusy)
	case errors.Is(err, cluster.ErrUnsent), errors.Is(err, cluster.ErrNoLeader):
		return fmt.Errorf("%w: %w", propose.ErrUnsent, err)
	}
	return fmt.Errorf("%w: %w", propose.ErrUnknown, err)
}
