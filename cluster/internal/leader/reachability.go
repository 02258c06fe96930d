package leader

import (
	"context"
	"encoding/binary"
	"errors"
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

// Run asks the voters to call back while this node leads, until ctx ends. If a majority does not in two rounds
// in a row, it hands over to a voter that has tried in vain.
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
		cutOff := r.cutOffVoters(ctx)
		if cutOff != nil && wasCutOff && r.handover.handOver(ctx, cutOff, obeyPause) == nil {
			r.env.Log.Warn("this node has stepped down as leader, because the others cannot connect to it. Check firewalls, proxies and DNS", "at", r.env.Peer)
		}
		wasCutOff = cutOff != nil
	}
}

// contact is the result of asking a voter to call back.
type contact int

const (
	silent contact = iota
	cannotDial
	calledBack
)

// cutOffVoters returns the voters that answer this leader and cannot dial it. It returns nil unless they are a
// majority together with the silent voters, so that one broken link deposes no leader.
func (r *Reachability) cutOffVoters(ctx context.Context) (cutOff []id.Node) {
	if !r.view.Leads() {
		return nil
	}
	voters := r.view.Voters()
	unserved := 0
	for i, c := range base.Each(voters, func(voter id.Node) contact { return r.ask(ctx, voter) }) {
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

// ask asks a voter to call back. Releases up to 0.3.0 do not know the question, so their renewals decide.
func (r *Reachability) ask(ctx context.Context, voter id.Node) contact {
	if voter == r.env.Self {
		return calledBack
	}
	limit := r.timing.Stretch(callBackTimeout) // the voter's own time-outs may be longer than this node waits
	ctx, cancel := context.WithTimeout(ctx, limit+r.timing.Stretch(base.AskTimeout))
	defer cancel()
	answer, err := r.peers.Call(ctx, voter, peer.MsgCallBack, binary.AppendVarint(nil, limit.Milliseconds()))
	reached := string(answer) == yes
	if errors.As(err, new(*transport.RemoteError)) {
		reached = !r.renewalIsOverdue(voter)
	} else if err != nil {
		return silent
	}
	if reached {
		return calledBack
	}
	return cannotDial
}

// renewalIsOverdue reports whether a voter's renewal should have arrived.
func (r *Reachability) renewalIsOverdue(voter id.Node) bool {
	ttl := fsm.Query(r.machine.View, func(s *fsm.State) time.Duration { return base.Duration(s.Settings().Span(setting.LeaseTTL)) })
	return r.forwarder.renewals.since(voter) > ttl/fsm.RenewalsPerTTL+r.timing.Stretch(renewalSlack)
}

// callBack answers peer.MsgCallBack. It tries the connection for commands and that for renewals, because a
// firewall may refuse only new connections.
func (r *Reachability) callBack(ctx context.Context, leader id.Node, payload []byte) ([]byte, error) {
	limit, _ := binary.Varint(payload) // zero if it is malformed
	ctx, cancel := context.WithTimeout(ctx, time.Duration(limit)*time.Millisecond)
	defer cancel()
	reached := base.Agree(ctx, forwardedKinds, len(forwardedKinds), func(ctx context.Context, kind peer.Kind) bool {
		return base.Retry(ctx, func() bool { return r.peers.Reaches(ctx, leader, kind) })
	})
	return answerOf(reached), nil
}
