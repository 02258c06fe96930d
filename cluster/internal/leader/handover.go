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
	"moniker/transport"
)

const (
	leadTimeout     = 5 * time.Second         // for Lead as a whole
	takeOverTimeout = 1500 * time.Millisecond // for the new leader to start
	chooseTimeout   = 1500 * time.Millisecond // for a successor to catch up and to dial the other voters
	quiesceTimeout  = time.Second             // for the batcher to have all its entries applied, and for a successor to have them
	deposeTimeout   = time.Second             // for the successor to store its term and its vote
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
	trans      *raftguard.Transport

	slot    chan struct{} // allows one handover at a time
	wasSlow bool          // belongs to the caller of LeaveToFaster
	pauses  pauses
}

// NewHandover returns a Handover, which answers peer.MsgLead and peer.MsgElectable.
func NewHandover(l *Leadership, t *timing.Timing, peers *peer.Peers, trans *raftguard.Transport) *Handover {
	h := &Handover{
		env: l.env, view: l.view, machine: l.machine, timing: t, peers: peers, leadership: l, trans: trans,
		slot: make(chan struct{}, 1),
	}
	peers.Handle(peer.MsgLead, func(ctx context.Context, _ id.Node, target []byte) ([]byte, error) {
		return []byte{h.serve(ctx, id.Node(target))}, nil
	})
	peers.Handle(peer.MsgElectable, h.serveElectable)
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
			if led || h.reportsLeading(ctx, target) {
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
		return h.onRequest(ctx, target)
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
	switch err := h.onRequest(ctx, target); {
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
		term := fsm.Query(h.machine.View, (*fsm.State).Term)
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

// reportsLeading asks target whether it leads. A node that cannot be dialled has no other way to learn that.
func (h *Handover) reportsLeading(ctx context.Context, target id.Node) bool {
	ctx, cancel := h.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	report, err := h.peers.Report(ctx, target)
	return err == nil && report.Leader == target && report.Term >= h.view.Term()
}

// onRequest hands over to the node that an operator has named. It does not wait for lostElectionPause,
// because Lead gives up by itself.
func (h *Handover) onRequest(ctx context.Context, target id.Node) error {
	return h.handOver(ctx, []id.Node{target}, skipPause)
}

// ToAny hands over to the first voter that is up to date, if this node leads.
func (h *Handover) ToAny(ctx context.Context) error {
	return h.handOver(ctx, h.view.Voters(), obeyPause)
}

// handOver makes one of the candidates stand for election, and returns nil when this node no longer leads.
// Commands wait in the batcher meanwhile, and continue here if the handover fails.
func (h *Handover) handOver(ctx context.Context, candidates []id.Node, rule pauseRule) error {
	select {
	case h.slot <- struct{}{}:
		defer func() { <-h.slot }()
	case <-ctx.Done():
		return base.ErrNoLeader
	}
	b := h.leadership.current.Load()
	if b == nil || !h.view.LeadsIn(b.term) {
		return base.ErrNoLeader
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(node id.Node) bool { return !h.maySucceed(node) })
	if len(candidates) == 0 {
		return base.ErrNotVoter
	}
	successor, ok := h.chooseSuccessor(ctx, candidates, rule)
	if !ok {
		return base.ErrNotTaken
	}

	quiescing, cancel := h.timing.Within(ctx, quiesceTimeout)
	defer cancel()
	resume, err := b.quiesce(quiescing)
	if err != nil {
		return fmt.Errorf("%w: commands in flight did not finish in time", base.ErrNotTaken)
	}
	defer resume()
	if !base.Retry(quiescing, func() bool { return h.trans.HasStored(successor, b.term, h.view.Raft().LastIndex()) }) {
		return base.ErrNotTaken
	}
	return h.nominate(ctx, successor, b.term)
}

// nominate makes a successor stand for election, and waits until this node's term is over.
func (h *Handover) nominate(ctx context.Context, successor id.Node, term uint64) error {
	if !h.view.LeadsIn(term) {
		return base.ErrNoLeader
	}
	if err := h.sendNomination(ctx, successor); err != nil {
		return fmt.Errorf("%w: %w", base.ErrNotTaken, err)
	}
	ctx, cancel := h.timing.Within(ctx, deposeTimeout)
	defer cancel()
	if !base.Retry(ctx, func() bool { return !h.view.LeadsIn(term) }) {
		return base.ErrNotTaken
	}
	return nil
}

// sendNomination makes a successor stand for election. The pause starts first, so that a quick win ends it.
func (h *Handover) sendNomination(ctx context.Context, successor id.Node) error {
	h.pauses.start(successor, h.env.Clock.Boot())
	return h.trans.Nominate(ctx, successor)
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
	if !slow || !h.maySucceed(successor) || !h.wasSlow {
		h.wasSlow = slow
		return
	}
	h.wasSlow = false
	if _, ok := h.chooseSuccessor(h.env.Stopped(), []id.Node{successor}, obeyPause); !ok {
		return
	}
	h.env.Log.Warn("this node hands leadership over, because its disk is slow", "write", h.timing.Write().Round(time.Millisecond), "to", h.view.NameOf(successor))
	_ = h.sendNomination(h.env.Stopped(), successor) // if it fails, a later round tries again
}
