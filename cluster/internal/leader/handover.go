package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
)

const (
	leadTimeout     = 5 * time.Second         // total time allowed for Handover.TransferLeadership, including retries
	takeOverTimeout = 1500 * time.Millisecond // time allowed for the new leader to start its term
	chooseTimeout   = 1500 * time.Millisecond // time allowed for a successor to catch up and dial the other voters
	quiesceTimeout  = time.Second             // time allowed for the in-flight entries to be applied here and stored by the successor
	deposeTimeout   = time.Second             // time allowed for the successor to store its term
)

// Responses to peer.MsgLead. Existing values must never be renumbered.
const (
	leadDone byte = iota + 1
	leadNoLeader
	leadNotVoter
	leadTransferFailed
)

// Handover moves the leadership to another node. Its methods are safe for concurrent use.
type Handover struct {
	env        *base.Env
	view       *view.View
	machine    *replica.Machine
	timing     *timing.Timing
	peers      *peer.Peers
	leadership *Leadership
	trans      *raftguard.Transport

	slot    chan struct{} // allows one handover at a time
	wasSlow bool          // the disk was slow at the previous call of TransferIfDiskSlow; used only by that method
}

// NewHandover returns a Handover and registers it as the handler of peer.MsgLead and peer.MsgElectable.
func NewHandover(l *Leadership, t *timing.Timing, peers *peer.Peers, trans *raftguard.Transport) *Handover {
	h := &Handover{
		env: l.env, view: l.view, machine: l.machine, timing: t, peers: peers, leadership: l, trans: trans,
		slot: make(chan struct{}, 1),
	}
	peers.Handle(peer.MsgLead, func(ctx context.Context, _ id.Node, target []byte) ([]byte, error) {
		return []byte{h.serveHandoverRequest(ctx, id.Node(target))}, nil
	})
	peers.Handle(peer.MsgElectable, h.serveElectabilityCheck)
	return h
}

// TransferLeadership asks the leader to hand over to target, and retries until target is the leader or the attempt
// times out. See cluster.Node.Lead.
func (h *Handover) TransferLeadership(ctx context.Context, target id.Node) error {
	ctx, cancel := context.WithTimeout(ctx, 4*h.timing.AdjustTimeout(leadTimeout/4))
	defer cancel()
	failure := base.ErrNoLeader
	for {
		err := h.requestHandover(ctx, target)
		switch {
		case err == nil:
			waiting, done := h.timing.WithTimeout(ctx, takeOverTimeout)
			led := h.awaitLeader(waiting, target)
			done()
			if led || h.confirmsItIsLeader(ctx, target) {
				return nil
			}
			failure = base.ErrTransferFailed // a different node may have won, so retry with the new leader
		case errors.Is(err, base.ErrNotVoter), errors.Is(err, base.ErrTransferFailed):
			return err
		}
		base.Sleep(ctx, base.RetryInterval)
		if ctx.Err() != nil {
			return failure
		}
	}
}

// requestHandover asks the leader to hand over to target.
func (h *Handover) requestHandover(ctx context.Context, target id.Node) error {
	leader, self, ok := h.view.Leader()
	switch {
	case !ok:
		return base.ErrNoLeader
	case leader == target:
		return nil
	case self:
		return h.handOver(ctx, []id.Node{target})
	}
	answer, err := h.peers.Call(ctx, leader, peer.MsgLead, []byte(target))
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", base.ErrNoLeader, err) // if the handover happened anyway, the next attempt detects it
	case len(answer) == 0:
		return base.ErrNoLeader
	}
	switch answer[0] {
	case leadDone:
		return nil
	case leadNotVoter:
		return base.ErrNotVoter
	case leadTransferFailed:
		return base.ErrTransferFailed
	}
	return base.ErrNoLeader
}

// serveHandoverRequest answers peer.MsgLead.
func (h *Handover) serveHandoverRequest(ctx context.Context, target id.Node) byte {
	ctx, cancel := context.WithTimeout(ctx, 4*h.timing.AdjustTimeout(leadTimeout/4))
	defer cancel()
	if target == h.env.Self {
		if h.leadership.IsLeading() {
			return leadDone
		}
		return leadNoLeader
	}
	switch err := h.handOver(ctx, []id.Node{target}); {
	case err == nil:
		return leadDone
	case errors.Is(err, base.ErrNotVoter):
		return leadNotVoter
	case errors.Is(err, base.ErrTransferFailed):
		return leadTransferFailed
	}
	return leadNoLeader
}

// awaitLeader waits until target is the leader and this node has applied target's LeaderStart. It returns false if
// ctx ends first.
func (h *Handover) awaitLeader(ctx context.Context, target id.Node) bool {
	for {
		changed := h.machine.Changed()
		term := fsm.Query(h.machine.View, (*fsm.State).Term)
		if leader, _, ok := h.view.Leader(); ok && leader == target && term == h.view.Term() {
			return true
		}
		select {
		case <-changed:
		case <-time.After(5 * base.RetryInterval): // poll, because raft may learn of the leader after the state machine does
		case <-ctx.Done():
			return false
		}
	}
}

// confirmsItIsLeader asks target whether it is the leader. The request is needed when the other nodes cannot dial
// this node, because this node then never hears from the new leader.
func (h *Handover) confirmsItIsLeader(ctx context.Context, target id.Node) bool {
	ctx, cancel := h.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	report, err := h.peers.Report(ctx, target)
	return err == nil && report.Leader == target && report.Term >= h.view.Term()
}

// TransferToAnyVoter hands leadership over to the first voter that is up to date, if this node is the leader.
func (h *Handover) TransferToAnyVoter(ctx context.Context) error {
	return h.handOver(ctx, h.view.Voters())
}

// handOver makes one of the candidates start an election, and returns nil once this node is no longer the leader. In
// the meantime, commands stay queued in the batcher, which resumes if the handover fails.
func (h *Handover) handOver(ctx context.Context, candidates []id.Node) error {
	select {
	case h.slot <- struct{}{}:
		defer func() { <-h.slot }()
	case <-ctx.Done():
		return base.ErrNoLeader
	}
	b := h.leadership.current.Load()
	if b == nil || !h.view.IsLeaderInTerm(b.term) {
		return base.ErrNoLeader
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(node id.Node) bool { return !h.isEligibleSuccessor(node) })
	if len(candidates) == 0 {
		return base.ErrNotVoter
	}
	successor, ok := h.chooseSuccessor(ctx, candidates)
	if !ok {
		return base.ErrTransferFailed
	}

	quiescing, cancel := h.timing.WithTimeout(ctx, quiesceTimeout)
	defer cancel()
	resume, err := b.quiesce(quiescing)
	if err != nil {
		return fmt.Errorf("%w: commands in flight did not finish in time", base.ErrTransferFailed)
	}
	defer resume()
	if !base.Retry(quiescing, func() bool { return h.trans.HasStored(successor, b.term, h.view.Raft().LastIndex()) }) {
		return base.ErrTransferFailed
	}
	return h.nominate(ctx, successor, b.term)
}

// nominate tells the successor to start an election, and waits until this node's term is over.
func (h *Handover) nominate(ctx context.Context, successor id.Node, term uint64) error {
	if !h.view.IsLeaderInTerm(term) {
		return base.ErrNoLeader
	}
	if err := h.trans.Nominate(ctx, successor); err != nil {
		return fmt.Errorf("%w: %w", base.ErrTransferFailed, err)
	}
	ctx, cancel := h.timing.WithTimeout(ctx, deposeTimeout)
	defer cancel()
	if !base.Retry(ctx, func() bool { return !h.view.IsLeaderInTerm(term) }) {
		return base.ErrTransferFailed
	}
	return nil
}

// TransferIfDiskSlow hands leadership over if this node's disk is much slower than the disks of a majority. Every
// command waits for the leader's disk, but raft does not notice a slow disk because heartbeats do not touch it. A
// single goroutine calls TransferIfDiskSlow after each round of measurements. The disk must be slow in two
// consecutive rounds. One round could mislead, because if all disks slow down together, the leader learns about its
// own disk first.
//
// A slow disk shows after five writes, which take an idle cluster five rounds of renewals, and its detection takes up to
// 10 s. After the handover, a node that reaches only the slow node is cut off.
//
// TransferIfDiskSlow nominates the successor without calling handOver, which would first wait for the slow disk to
// write all in-flight entries. The other nodes can elect a leader without those entries and without this node's vote,
// and the streams resend any lost commands.
func (h *Handover) TransferIfDiskSlow() {
	successor, slow := h.timing.FindFasterLeader(h.env.Self, h.view.Voters())
	_, leads, _ := h.view.Leader() // not IsLeader, because a stalled node would depose its successor again and again
	slow = slow && leads
	if !slow || !h.isEligibleSuccessor(successor) || !h.wasSlow {
		h.wasSlow = slow
		return
	}
	h.wasSlow = false
	if _, ok := h.chooseSuccessor(h.env.Stopped(), []id.Node{successor}); !ok {
		return
	}
	h.env.Log.Warn("this node hands leadership over, because its disk is slow",
		"write", h.timing.WriteLatency().Round(time.Millisecond), "to", h.view.NameOf(successor))
	_ = h.trans.Nominate(h.env.Stopped(), successor) // if it fails, a later round tries again
}
