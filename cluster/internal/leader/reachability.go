package leader

import (
	"context"
	"encoding/binary"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
)

const (
	callBackEvery   = 2 * time.Second
	callBackTimeout = 1500 * time.Millisecond // longer than a link's delay between dial attempts
)

// ReachabilityMonitor makes a leader transfer leadership if its followers cannot dial it. Followers must dial the
// leader to send commands and lease renewals. Raft does not detect the problem, because raft messages use connections
// that the leader dials.
type ReachabilityMonitor struct {
	env      *base.Env
	view     *view.View
	timing   *timing.Timing
	peers    *peer.Peers
	handover *Handover
}

// NewReachabilityMonitor returns a ReachabilityMonitor and registers it as the handler of peer.MsgCallBack.
func NewReachabilityMonitor(h *Handover) *ReachabilityMonitor {
	r := &ReachabilityMonitor{env: h.env, view: h.view, timing: h.timing, peers: h.peers, handover: h}
	r.peers.Handle(peer.MsgCallBack, r.serveDialBack)
	return r
}

// Run periodically asks the voters to call back while this node is the leader, until ctx ends. If a majority fails to
// call back twice in a row, Run hands leadership over to a voter that responded but could not connect. In a fast
// cluster that takes up to about 7 s, which is less than a default lease.
func (r *ReachabilityMonitor) Run(ctx context.Context) {
	rounds := time.NewTicker(callBackEvery)
	defer rounds.Stop()
	wasCutOff := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-rounds.C:
		}
		cutOff := r.votersUnableToDialLeader(ctx)
		if cutOff != nil && wasCutOff && r.handover.handOver(ctx, cutOff) == nil {
			r.env.Log.Warn("this node has stepped down as leader, because the others cannot connect to it. Check firewalls, proxies and DNS", "at", r.env.Peer)
		}
		wasCutOff = cutOff != nil
	}
}

// dialBackResult is the result of asking a voter to call back.
type dialBackResult int

const (
	noResponse dialBackResult = iota
	cannotDial
	calledBack
)

// votersUnableToDialLeader returns the voters that respond to this leader but cannot dial it. It returns nil unless
// these voters and the unresponsive voters together form a majority, so that one broken link cannot depose a leader.
func (r *ReachabilityMonitor) votersUnableToDialLeader(ctx context.Context) (cutOff []id.Node) {
	if !r.view.IsLeader() {
		return nil
	}
	voters := r.view.Voters()
	unserved := 0
	for i, c := range base.ParallelMap(voters, func(voter id.Node) dialBackResult { return r.requestDialBack(ctx, voter) }) {
		if c != calledBack {
			unserved++
		}
		if c == cannotDial {
			cutOff = append(cutOff, voters[i])
		}
	}
	if unserved <= len(voters)/2 {
		return nil
	}
	return cutOff
}

// requestDialBack asks a voter to connect back to this node.
func (r *ReachabilityMonitor) requestDialBack(ctx context.Context, voter id.Node) dialBackResult {
	if voter == r.env.Self {
		return calledBack
	}
	limit := r.timing.AdjustTimeout(callBackTimeout) // the voter is told this limit, because its own timeout may be longer than this node's
	ctx, cancel := context.WithTimeout(ctx, limit+r.timing.AdjustTimeout(base.RPCTimeout))
	defer cancel()
	answer, err := r.peers.Call(ctx, voter, peer.MsgCallBack, binary.AppendVarint(nil, limit.Milliseconds()))
	switch {
	case err != nil:
		return noResponse
	case string(answer) == yesResponse:
		return calledBack
	}
	return cannotDial
}

// serveDialBack handles peer.MsgCallBack. It tests both the command connection and the renewal connection, because a
// firewall may block only new connections.
func (r *ReachabilityMonitor) serveDialBack(ctx context.Context, leader id.Node, payload []byte) ([]byte, error) {
	limit, _ := binary.Varint(payload) // zero if the payload is malformed
	ctx, cancel := context.WithTimeout(ctx, time.Duration(limit)*time.Millisecond)
	defer cancel()
	reached := base.AtLeastN(ctx, forwardedKinds, len(forwardedKinds), func(ctx context.Context, kind peer.Kind) bool {
		return base.Retry(ctx, func() bool { return r.peers.CanReach(ctx, leader, kind) })
	})
	return encodeBool(reached), nil
}
