package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/transport"
)

const (
	leadTimeout     = 5 * time.Second         // for Lead as a whole
	takeOverTimeout = 1500 * time.Millisecond // for the new leader to start
	quiesceTimeout  = time.Second             // for the batcher to have all its entries applied
)

// Answers to peer.MsgLead. The numbers are append-only.
const (
	leadDone byte = iota + 1
	leadNoLeader
	leadNotVoter
	leadNotTaken
)

// Handover moves the leadership to another node. Its methods are safe for concurrent use.
type Handover struct {
	env        *base.Env
	view       *view.View
	machine    *replica.Machine
	timing     *timing.Timing
	peers      *peer.Peers
	leadership *Leadership
	trans      raft.Transport

	slot      chan struct{} // allows one transfer at a time
	transfers transferGuard // belongs to the holder of the slot
	wasSlow   bool          // belongs to the caller of LeaveToFaster
}

// transferGuard is raftguard.Transfers.
type transferGuard interface {
	MayBegin(term uint64) error
	Await(ctx context.Context, term uint64, transfer raft.Future) error
}

// NewHandover returns a Handover, which answers peer.MsgLead.
func NewHandover(l *Leadership, t *timing.Timing, peers *peer.Peers, trans *raftguard.Transport) *Handover {
	h := &Handover{
		env: l.env, view: l.view, machine: l.machine, timing: t, peers: peers, leadership: l, trans: trans,
		slot: make(chan struct{}, 1), transfers: raftguard.NewTransfers(l.env.Clock, trans),
	}
	peers.Handle(peer.MsgLead, func(ctx context.Context, _ id.Node, target []byte) ([]byte, error) {
		return []byte{h.serve(ctx, id.Node(target))}, nil
	})
	return h
}

// Lead asks the leader to hand over to target, until target leads. See cluster.Node.Lead.
func (h *Handover) Lead(ctx context.Context, target id.Node) error {
	ctx, cancel := context.WithTimeout(ctx, 4*h.timing.Stretch(leadTimeout/4))
	defer cancel()
	failure := base.ErrNoLeader
	for {
		err := h.askToLead(ctx, target)
		switch {
		case err == nil:
			waiting, done := h.timing.Within(ctx, takeOverTimeout)
			led := h.awaitLeader(waiting, target)
			done()
			if led {
				return nil
			}
			failure = base.ErrNotTaken // another node may have taken over, so ask that one
		case errors.Is(err, base.ErrNotVoter), errors.Is(err, base.ErrNotTaken):
			return err
		}
		base.Pause(ctx, base.RetryInterval)
		if ctx.Err() != nil {
			return failure
		}
	}
}

// askToLead asks the leader to hand over to target.
func (h *Handover) askToLead(ctx context.Context, target id.Node) error {
	leader, self, ok := h.view.Leader()
	switch {
	case !ok:
		return base.ErrNoLeader
	case leader == target:
		return nil
	case self:
		return h.handOver(ctx, target)
	}
	answer, err := h.peers.Call(ctx, leader, peer.MsgLead, []byte(target))
	var remote *transport.RemoteError
	switch {
	case errors.As(err, &remote):
		return fmt.Errorf("%w: %w", base.ErrNotTaken, err) // a leader of an older version does not know the message
	case err != nil:
		return fmt.Errorf("%w: %w", base.ErrNoLeader, err) // if the leader has handed over nevertheless, the next call finds out
	case len(answer) == 0:
		return base.ErrNoLeader
	}
	switch answer[0] {
	case leadDone:
		return nil
	case leadNotVoter:
		return base.ErrNotVoter
	case leadNotTaken:
		return base.ErrNotTaken
	}
	return base.ErrNoLeader
}

// serve answers peer.MsgLead.
func (h *Handover) serve(ctx context.Context, target id.Node) byte {
	ctx, cancel := context.WithTimeout(ctx, 4*h.timing.Stretch(leadTimeout/4))
	defer cancel()
	if target == h.env.Self {
		if h.leadership.Leads() {
			return leadDone
		}
		return leadNoLeader
	}
	switch err := h.handOver(ctx, target); {
	case err == nil:
		return leadDone
	case errors.Is(err, base.ErrNotVoter):
		return leadNotVoter
	case errors.Is(err, base.ErrNotTaken):
		return leadNotTaken
	}
	return leadNoLeader
}

// awaitLeader reports whether target leads and this node has applied its LeaderStart
// before ctx ends.
func (h *Handover) awaitLeader(ctx context.Context, target id.Node) bool {
	for {
		changed := h.machine.Changed()
		var term uint64
		h.machine.View(func(s *fsm.State) { term = s.Term() })
		if leader, _, ok := h.view.Leader(); ok && leader == target && term == h.view.Term() {
			return true
		}
		select {
		case <-changed:
		case <-time.After(5 * base.RetryInterval): // raft may learn of the leader later than the state
		case <-ctx.Done():
			return false
		}
	}
}

// handOver makes another voter leader in this node's place. target must answer and have applied
// everything before the transfer starts, see raftguard.Transfers.
func (h *Handover) handOver(ctx context.Context, target id.Node) error {
	select {
	case h.slot <- struct{}{}:
		defer func() { <-h.slot }()
	case <-ctx.Done():
		return base.ErrNoLeader
	}
	b := h.leadership.current.Load()
	if b == nil || !h.view.Leads() {
		return base.ErrNoLeader
	}
	if target == h.env.Self {
		return nil
	}
	addr, ok := h.view.VoterAt(target)
	if !ok {
		return base.ErrNotVoter
	}
	ready := func(lag id.Index) bool {
		ctx, cancel := h.timing.Within(ctx, quiesceTimeout)
		defer cancel()
		return h.peers.AwaitApplied(ctx, target, func() id.Index { return max(h.view.Applied(), lag) - lag })
	}
	if !ready(base.MaxLag) {
		return base.ErrNotTaken
	}
	return h.transfer(ctx, b, func() raft.Future {
		if !ready(0) {
			return nil
		}
		return h.view.Raft().LeadershipTransferToServer(raft.ServerID(target), addr)
	})
}

// ToAny hands over to the voter that has the most of the log. It is for a leader that is removed or
// demoted, because other nodes may not answer its questions.
func (h *Handover) ToAny(ctx context.Context) error {
	select {
	case h.slot <- struct{}{}:
		defer func() { <-h.slot }()
	default:
		return base.ErrNotTaken
	}
	b := h.leadership.current.Load()
	if b == nil {
		return base.ErrNoLeader
	}
	return h.transfer(ctx, b, h.view.Raft().LeadershipTransfer)
}

// BeforeStop hands over to any voter, if this node leads. It skips the guard, because a wedged raft
// does no harm in a process that ends.
func (h *Handover) BeforeStop(ctx context.Context) {
	if h.view.Leads() {
		_ = base.AwaitFuture(ctx, h.view.Raft().LeadershipTransfer())
	}
}

// transfer quiesces the batcher, starts a transfer with begin, and waits for its end. Commands wait in
// the batcher meanwhile, and continue here if the transfer fails.
func (h *Handover) transfer(ctx context.Context, b *batcher, begin func() raft.Future) error {
	if err := h.transfers.MayBegin(b.term); err != nil {
		return fmt.Errorf("%w: %w", base.ErrNotTaken, err)
	}
	quiescing, cancel := h.timing.Within(ctx, quiesceTimeout)
	defer cancel()
	resume, err := b.quiesce(quiescing)
	if err != nil {
		return fmt.Errorf("%w: commands under way did not finish in time", base.ErrNotTaken)
	}
	f := begin()
	if f == nil {
		resume()
		return base.ErrNotTaken
	}
	if err := h.transfers.Await(ctx, b.term, f); err != nil {
		resume()
		return fmt.Errorf("%w: %w", base.ErrNotTaken, err)
	}
	return nil // raft no longer leads, so the batcher ends and the commands in it are sent again
}

// LeaveToFaster hands leadership over if this node's disk is much slower than a majority. Every
// command waits for the leader's disk, and raft does not notice, because heartbeats use no disk.
// One goroutine calls it after each round of measurements. It acts only if the disk was that slow in
// the round before as well: when all disks become slow at once, the leader notices first.
//
// It makes the successor stand for election at once. handOver would first wait for the slow disk
// to finish all entries. The others need neither those entries nor this node's vote, and the streams
// send the commands again.
func (h *Handover) LeaveToFaster() {
	successor, slow := h.timing.FasterMajority(h.env.Self, h.view.Voters())
	slow = slow && h.view.Leads()
	addr, ok := h.view.VoterAt(successor)
	if !slow || !ok || !h.wasSlow {
		h.wasSlow = slow
		return
	}
	h.wasSlow = false
	h.env.Log.Warn("this node hands leadership over, because its disk is slow", "write", h.timing.Write().Round(time.Millisecond), "to", h.view.NameOf(successor))
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(h.env.Self)}
	_ = h.trans.TimeoutNow(raft.ServerID(successor), addr, &raft.TimeoutNowRequest{RPCHeader: header}, new(raft.TimeoutNowResponse)) // if it fails, a later round tries again
}
