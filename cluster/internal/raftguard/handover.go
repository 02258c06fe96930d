package raftguard

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm/id"
)

// A handover does not use raft's LeadershipTransfer, which can wedge a node forever (hashicorp/raft#696). Instead,
// the leader stops appending, waits until HasStored returns true for the successor, and calls Nominate (Raft thesis,
// section 3.10).

// nominateTimeout is short, because commands wait during a handover.
const nominateTimeout = 250 * time.Millisecond

// HasStored reports whether a follower has confirmed this leader's log up to index, in this term.
func (t *Transport) HasStored(follower id.Node, term, index uint64) bool {
	return t.notifier.hasStored(raft.ServerID(follower), term, index)
}

// Nominate sends TimeoutNow to a follower, which makes the follower start an election immediately. The request may be
// delivered even if Nominate returns an error.
func (t *Transport) Nominate(ctx context.Context, follower id.Node) error {
	ctx, cancel := t.timing.WithTimeout(ctx, nominateTimeout)
	defer cancel()
	sent := make(chan error, 1)
	go func() { // exits at the latest when the transport times out or is closed
		request := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
		sent <- t.TimeoutNow(raft.ServerID(follower), "", request, new(raft.TimeoutNowResponse)) // addressProvider supplies the address
	}()
	select {
	case err := <-sent:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
