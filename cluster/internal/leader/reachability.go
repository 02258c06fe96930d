package leader

import (
	"context"
	"errors"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/transport"
)

const (
	callBackEvery   = 2 * time.Second
	callBackTimeout = 1500 * time.Millisecond // longer than a link's pause between two dials
	renewalSlack    = time.Second             // by which a renewal may be late
)

// cutOff is the answer to peer.MsgCallBack of a node that reaches a majority of the voters, but not the caller.
// All other nodes give an empty answer.
const cutOff = "\x01"

// Reachability makes a leader hand over if its followers cannot dial it. Raft does not notice that, because its
// messages use connections that the leader dials. Commands and renewals use connections that followers dial.
type Reachability struct {
	env       *base.Env
	view      *view.View
	machine   *replica.Machine
	timing    *timing.Timing
	peers     *peer.Peers
	forwarder *Forwarder
	handover  *Handover
}

// NewReachability returns a Reachability, which answers peer.MsgCallBack.
func NewReachability(f *Forwarder, h *Handover) *Reachability {
	r := &Reachability{env: h.env, view: h.view, machine: h.machine, timing: h.timing, peers: h.peers, forwarder: f, handover: h}
	r.peers.Handle(peer.MsgCallBack, r.callBack)
	return r
}

// Run asks the voters to call back while this node leads, until ctx ends. It hands over if a majority is cut off
// in two rounds in a row. Fewer voters could not elect a leader, because they cannot ask this node for its vote.
func (r *Reachability) Run(ctx context.Context) {
	rounds := time.NewTicker(callBackEvery)
	defer rounds.Stop()
	wasCutOff := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-rounds.C:
		}
		majority := r.cutOffMajority(ctx)
		if majority != nil && wasCutOff && r.handover.handOver(ctx, majority) == nil {
			r.env.Log.Warn("this node has handed leadership over, because the others cannot connect to it. Check its firewall, proxy and name", "at", r.env.Peer)
		}
		wasCutOff = majority != nil
	}
}

// cutOffMajority returns a majority of the voters that answer this leader and cannot reach it, or nil.
func (r *Reachability) cutOffMajority(ctx context.Context) []id.Node {
	if !r.view.Leads() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.timing.Stretch(callBackTimeout)+2*r.timing.Stretch(base.AskTimeout))
	defer cancel()
	voters := r.view.Voters()
	others := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return v == r.env.Self })
	return base.First(ctx, others, len(voters)/2+1, r.isCutOff)
}

// isCutOff asks a voter to call back. Releases up to 0.3.0 do not know the question, so their renewals decide.
func (r *Reachability) isCutOff(ctx context.Context, voter id.Node) bool {
	answer, err := r.peers.Call(ctx, voter, peer.MsgCallBack, nil)
	if !errors.As(err, new(*transport.RemoteError)) {
		return err == nil && string(answer) == cutOff
	}
	var ttl time.Duration
	r.machine.View(func(s *fsm.State) { ttl = base.Duration(s.Settings().Span(setting.LeaseTTL)) })
	return r.forwarder.renewals.since(voter) > ttl/base.RenewalsPerTTL+r.timing.Stretch(renewalSlack)
}

// callBack answers peer.MsgCallBack. It tries the connection for commands and that for renewals, because a
// firewall may refuse only new connections.
func (r *Reachability) callBack(ctx context.Context, leader id.Node, _ []byte) ([]byte, error) {
	calling, cancel := r.timing.Within(ctx, callBackTimeout)
	defer cancel()
	reached := base.Agree(calling, forwardedKinds, len(forwardedKinds), func(ctx context.Context, kind peer.Kind) bool {
		return base.Retry(ctx, func() bool { return r.peers.Reaches(ctx, leader, kind) })
	})
	if reached || !r.reachesMajorityWithout(ctx, leader) {
		return nil, nil
	}
	return []byte(cutOff), nil
}

func (r *Reachability) reachesMajorityWithout(ctx context.Context, leader id.Node) bool {
	ctx, cancel := r.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	voters := r.view.Voters()
	return base.Agree(ctx, voters, len(voters)/2+1, func(ctx context.Context, voter id.Node) bool {
		return voter == r.env.Self || (voter != leader && r.peers.Reaches(ctx, voter, peer.MsgStream))
	})
}
