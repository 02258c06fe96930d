package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/transport"
)

const (
	leadTimeout     = 5 * time.Second         // for Lead as a whole
	takeOverTimeout = 1500 * time.Millisecond // for the new leader to start
	quiesceTimeout  = time.Second             // for the batcher to have all its entries applied
	timeoutNowLimit = 250 * time.Millisecond  // for raft's TimeoutNow message. Raft gives a transfer up after its election timeout of 300 ms, but refuses all commands until the message returns
	transferPause   = 15 * time.Second        // between a failed transfer and the next one in the same term
	wedgeLimit      = 3 * time.Second         // how long raft may refuse all commands because of a transfer
)

// Answers to msgLead. The numbers are append-only.
const (
	leadDone byte = iota + 1
	leadNoLeader
	leadNotVoter
	leadNotTaken
)

// Lead makes the node target the leader. It may be called on any node, and returns nil
// once this node has applied that target leads. Commands under way take effect once,
// because those that the old leader had not committed are sent to the new one.
//
// Lead gives up after 5 s. It returns ErrNoLeader if there was no leader, ErrNotVoter if
// target cannot lead, and ErrNotTaken if it did not take over.
func (n *Node) Lead(ctx context.Context, target id.Node) error {
	ctx, cancel := context.WithTimeout(ctx, 4*n.pace.stretch(leadTimeout/4))
	defer cancel()
	failure := ErrNoLeader
	for {
		err := n.askToLead(ctx, target)
		switch {
		case err == nil:
			waiting, done := context.WithTimeout(ctx, n.pace.stretch(takeOverTimeout))
			led := n.awaitLeader(waiting, target)
			done()
			if led {
				return nil
			}
			failure = ErrNotTaken // another node may have taken over, so ask that one
		case errors.Is(err, ErrNotVoter), errors.Is(err, ErrNotTaken):
			return err
		}
		pause(ctx, retryInterval)
		if ctx.Err() != nil {
			return failure
		}
	}
}

// askToLead asks the leader to hand over to target.
func (n *Node) askToLead(ctx context.Context, target id.Node) error {
	leader, self, ok := n.leader()
	switch {
	case !ok:
		return ErrNoLeader
	case leader == target:
		return nil
	case self:
		return n.handOver(ctx, target)
	}
	peer, _, err := n.leaderPeer(false)
	if err != nil {
		return err
	}
	answer, err := peer.Call(ctx, msgLead, []byte(target))
	var remote *transport.RemoteError
	switch {
	case errors.As(err, &remote):
		return fmt.Errorf("%w: %w", ErrNotTaken, err) // a leader of an older version does not know the message
	case err != nil:
		return fmt.Errorf("%w: %w", ErrNoLeader, err) // if the leader has handed over nevertheless, the next call finds out
	case len(answer) == 0:
		return ErrNoLeader
	}
	switch answer[0] {
	case leadDone:
		return nil
	case leadNotVoter:
		return ErrNotVoter
	case leadNotTaken:
		return ErrNotTaken
	}
	return ErrNoLeader
}

// serveLead answers msgLead.
func (n *Node) serveLead(ctx context.Context, target id.Node) byte {
	ctx, cancel := context.WithTimeout(ctx, 4*n.pace.stretch(leadTimeout/4))
	defer cancel()
	if target == n.config.Self {
		if n.leadership.Load() != nil {
			return leadDone
		}
		return leadNoLeader
	}
	switch err := n.handOver(ctx, target); {
	case err == nil:
		return leadDone
	case errors.Is(err, ErrNotVoter):
		return leadNotVoter
	case errors.Is(err, ErrNotTaken):
		return leadNotTaken
	}
	return leadNoLeader
}

// awaitLeader reports whether target leads and this node has applied its LeaderStart
// before ctx ends.
func (n *Node) awaitLeader(ctx context.Context, target id.Node) bool {
	for {
		changed := n.machine.changed()
		var term uint64
		n.View(func(s *fsm.State) { term = s.Term() })
		if leader, _, ok := n.leader(); ok && leader == target && term == n.raft.CurrentTerm() {
			return true
		}
		select {
		case <-changed:
		case <-time.After(5 * retryInterval): // raft may learn of the leader later than the state
		case <-ctx.Done():
			return false
		}
	}
}

// handOver makes another voter leader in this node's place. The batcher is quiesced
// meanwhile. Commands wait in it, and go on here if the handover fails.
//
// A leadership transfer can wedge raft (hashicorp/raft#696). A transfer that times out
// while it waits for a follower to catch up leaves a message in a channel of capacity one.
// The next transfer blocks on that channel. If the leader steps down at that moment,
// nothing reads the channel any more, and raft refuses all commands for ever, even when it
// leads again.
//
// So target must answer and have applied everything before the transfer starts, and a
// failed transfer is not followed by another in the same term for longer than an RPC to a
// follower can take. Raft also refuses commands while it sends TimeoutNow, so
// raftTransport limits that call.
func (n *Node) handOver(ctx context.Context, target id.Node) error {
	select {
	case n.transfers.slot <- struct{}{}:
		defer func() { <-n.transfers.slot }()
	case <-ctx.Done():
		return ErrNoLeader
	}
	l := n.leadership.Load()
	if l == nil || n.raft.State() != raft.Leader {
		return ErrNoLeader
	}
	if target == n.config.Self {
		return nil
	}
	addr, ok := n.voterAt(target)
	if !ok {
		return ErrNotVoter
	}
	ready := func(behind id.Index) bool {
		return n.retry(ctx, n.pace.stretch(quiesceTimeout), func(ctx context.Context) bool {
			r, err := n.askReport(ctx, target)
			return err == nil && r.applied+behind >= n.machine.summary().applied
		})
	}
	if !ready(maxLag) {
		return ErrNotTaken
	}
	return n.transfer(ctx, l, func() raft.Future {
		if !ready(0) {
			return nil
		}
		return n.raft.LeadershipTransferToServer(raft.ServerID(target), addr)
	})
}

// handOverToAny hands over to the voter that has the most of the log. It is for a leader
// that was removed, because other nodes may not answer its questions.
func (n *Node) handOverToAny(ctx context.Context) error {
	select {
	case n.transfers.slot <- struct{}{}:
		defer func() { <-n.transfers.slot }()
	default:
		return ErrNotTaken
	}
	l := n.leadership.Load()
	if l == nil {
		return ErrNoLeader
	}
	return n.transfer(ctx, l, func() raft.Future { return n.raft.LeadershipTransfer() })
}

// transfers allows one transfer of leadership at a time and remembers the last failed one.
// The other fields belong to the holder of the slot.
type transfers struct {
	slot     chan struct{}
	term     uint64
	failedAt time.Duration
}

// transfer quiesces the batcher, starts a transfer with begin, and waits for its end. If
// the transfer fails, the batcher goes on.
func (n *Node) transfer(ctx context.Context, l *leadership, begin func() raft.Future) error {
	now := n.config.Clock.Boot()
	if n.transfers.term == l.term && now-n.transfers.failedAt < transferPause {
		return fmt.Errorf("%w: the last try failed less than %v ago", ErrNotTaken, transferPause)
	}
	quiescing, cancel := context.WithTimeout(ctx, n.pace.stretch(quiesceTimeout))
	defer cancel()
	resume, err := l.quiesce(quiescing)
	if err != nil {
		return fmt.Errorf("%w: commands under way did not finish in time", ErrNotTaken)
	}
	f := begin()
	if f == nil {
		resume()
		return ErrNotTaken
	}
	waiting, stop := context.WithTimeout(ctx, n.pace.stretch(timeoutNowLimit)+n.pace.stretch(quiesceTimeout))
	defer stop()
	if err := awaitFuture(waiting, f); err != nil {
		n.transfers.term, n.transfers.failedAt = l.term, now
		n.trans.absences.release(l.term)
		resume()
		return fmt.Errorf("%w: %w", ErrNotTaken, err)
	}
	return nil // raft no longer leads, so this leadership ends and the commands in it are sent again
}

// retry calls ask until it returns true. It returns false when limit or ctx is over.
func (n *Node) retry(ctx context.Context, limit time.Duration, ask func(context.Context) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		if ask(ctx) {
			return true
		}
		pause(ctx, retryInterval)
		if ctx.Err() != nil {
			return false
		}
	}
}

// voterAt returns raft's address of a voter. ok is false if the node is no voter or was
// removed.
func (n *Node) voterAt(node id.Node) (raft.ServerAddress, bool) {
	removed := n.isRemoved(node)
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.ID == raft.ServerID(node) {
			return s.Address, s.Suffrage == raft.Voter && !removed
		}
	}
	return "", false
}

// TimeoutNow implements raft.Transport. It returns after timeoutNowLimit at the latest,
// because raft refuses all commands until then. If the message arrives later, the follower
// takes over then.
func (t *raftTransport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	type outcome struct {
		resp raft.TimeoutNowResponse
		err  error
	}
	done := make(chan outcome, 1)
	go func() { // ends when the transport's timeout is over or the transport is closed
		var o outcome
		o.err = t.NetworkTransport.TimeoutNow(id, target, args, &o.resp)
		done <- o
	}()
	late := time.NewTimer(t.heartbeats.pace.stretch(timeoutNowLimit))
	defer late.Stop()
	select {
	case o := <-done:
		*resp = o.resp
		return o.err
	case <-late.C:
		return errors.New("no answer in time")
	}
}

// wedgeDetector finds out when raft refuses all commands because of a transfer that is
// long over.
type wedgeDetector struct{ since time.Duration }

// wedged is called at the end of each leadership, with the reason, whether it accepted
// commands, and the time. It reports whether only a new process helps.
func (w *wedgeDetector) wedged(why error, opened bool, now time.Duration) bool {
	if opened {
		w.since = 0 // raft did not refuse all commands
	}
	switch {
	case !errors.Is(why, raft.ErrLeadershipTransferInProgress):
		w.since = 0
	case w.since == 0:
		w.since = now
	}
	return w.since != 0 && now-w.since > wedgeLimit
}
