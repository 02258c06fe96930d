package raftguard

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
)

const (
	timeoutNowLimit = 250 * time.Millisecond // for raft's TimeoutNow message. Raft gives a transfer up after its election timeout of 300 ms, but refuses all commands until the message returns
	transferLimit   = time.Second            // for the rest of a transfer
	transferPause   = 15 * time.Second       // between a failed transfer and the next one in the same term
	wedgeLimit      = 3 * time.Second        // how long raft may refuse all commands because of a transfer
)

// ErrWedged is the reason to stop a node whose raft is wedged.
var ErrWedged = errors.New("raft refuses all commands because of a handover that has long ended (hashicorp/raft#696): start this node again")

// Transfers keeps leadership transfers from wedging raft (hashicorp/raft#696). A transfer that times
// out while it waits for a follower to catch up leaves a message in a channel of capacity one. The
// next transfer blocks on that channel. If the leader steps down at that moment, nothing reads the
// channel any more, and raft refuses all commands for ever, even when it leads again.
//
// So a failed transfer is not followed by another in the same term for longer than an RPC to a
// follower can take. The caller starts one transfer at a time, and only to a follower that is up to
// date. WedgeDetector is the last resort.
type Transfers struct {
	clock    base.Clock
	timing   *timing.Timing
	release  func(term uint64) // see appendBackoff.release
	term     uint64            // of the last failed transfer
	failedAt time.Duration     // boot clock when that began to be awaited
}

// NewTransfers returns the Transfers of the raft that uses t.
func NewTransfers(clock base.Clock, t *Transport) *Transfers {
	return &Transfers{clock: clock, timing: t.timing, release: t.backoff.release}
}

// MayBegin returns an error if a transfer in this term has failed too recently.
func (t *Transfers) MayBegin(term uint64) error {
	if t.term == term && t.clock.Boot()-t.failedAt < transferPause {
		return fmt.Errorf("the last try failed less than %v ago", transferPause)
	}
	return nil
}

// Await waits for the end of a transfer in this term, and returns why it has failed.
func (t *Transfers) Await(ctx context.Context, term uint64, transfer raft.Future) error {
	began := t.clock.Boot()
	ctx, cancel := context.WithTimeout(ctx, t.timing.Stretch(timeoutNowLimit)+t.timing.Stretch(transferLimit))
	defer cancel()
	err := base.AwaitFuture(ctx, transfer)
	if err != nil {
		t.term, t.failedAt = term, began
		t.release(term)
	}
	return err
}

// TimeoutNow implements raft.Transport. It returns after timeoutNowLimit at the latest,
// because raft refuses all commands until then. If the message arrives later, the follower
// takes over then.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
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
	late := time.NewTimer(t.timing.Stretch(timeoutNowLimit))
	defer late.Stop()
	select {
	case o := <-done:
		*resp = o.resp
		return o.err
	case <-late.C:
		return errors.New("no answer in time")
	}
}

// WedgeDetector finds out when raft refuses all commands because of a transfer that is
// long over.
type WedgeDetector struct{ since time.Duration }

// Wedged is called at the end of each leadership, with the reason, whether it accepted
// commands, and the time. It reports whether only a new process helps.
func (w *WedgeDetector) Wedged(why error, opened bool, now time.Duration) bool {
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
