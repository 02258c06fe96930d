package raftguard

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/timing"
)

// inbox sits between the network and raft's main loop. It delivers requests from other nodes one at a time, after
// applying the checks that raft v1.7.3 lacks. The checks are in snapshots.go and votes.go.
type inbox struct {
	network        <-chan raft.RPC
	raft           chan raft.RPC
	localWork      chan func()               // functions that must run while no network request is being delivered
	applied        func() uint64             // returns the index of the last entry that raft has passed to the state machine
	term           func() uint64             // this node's current term
	servers        func() []raft.Server      // raft's newest configuration
	timedOutLeader func() raft.ServerAddress // see view.View.TimedOutLeader
	halt           func(error)               // stops the node, which cancels run's context
	timing         *timing.Timing
	snapshots      snapshotLock
	log            hclog.Logger

	campaignDeadline time.Time   // when the election started by TimeoutNow times out; used only by run's goroutine
	installed        snapshotEnd // last entry of the most recently installed snapshot; used only by run's goroutine
}

// run passes requests to raft until ctx ends.
func (in *inbox) run(ctx context.Context) {
	var receiving sync.WaitGroup
	defer receiving.Wait() // does not hang, because the port closes the snapshot connections when ctx ends
	received := make(chan raft.RPC)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case work := <-in.localWork:
			work()
		case rpc := <-received:
			in.installSnapshotIfNeeded(ctx, rpc)
			in.snapshots.unlock()
		case rpc := <-in.network:
			if _, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok {
				receiving.Go(func() { in.receiveSnapshot(ctx, rpc, received) })
			} else if req, ok := rpc.Command.(*raft.RequestPreVoteRequest); ok {
				in.answerPreVote(ctx, rpc, req.Term)
			} else {
				in.deliver(ctx, rpc)
			}
		}
	}
}

// deliver adjusts a request as needed and passes it to raft. It returns when raft has received the request or ctx
// ends.
func (in *inbox) deliver(ctx context.Context, rpc raft.RPC) {
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		trimAppliedEntries(req, in.applied())
		in.installed.skipPrevLogCheck(req)
	case *raft.TimeoutNowRequest:
		in.campaignDeadline = time.Now().Add(in.timing.VotingTimeout())
	case *raft.RequestVoteRequest:
		bypassMembershipCheck(&req.RPCHeader, in.servers())
		if in.timedOutLeader() != "" {
			req.LeadershipTransfer = true // makes raft vote even though it still remembers a leader
		}
	case *raft.RequestPreVoteRequest:
		bypassMembershipCheck(&req.RPCHeader, in.servers())
		if lost := in.timedOutLeader(); lost != "" {
			// raft grants a pre-vote only to the leader it remembers, so use that leader's address; this is safe because
			// pre-votes are not recorded
			req.Addr = []byte(lost)
		}
	}
	select {
	case in.raft <- rpc:
	case <-ctx.Done():
	}
}

// deliverAndWait passes a request to raft and returns raft's response. If ctx ends first, the response carries ctx's
// error.
func (in *inbox) deliverAndWait(ctx context.Context, rpc raft.RPC) raft.RPCResponse {
	answers := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answers
	in.deliver(ctx, rpc)
	select {
	case answer := <-answers:
		return answer
	case <-ctx.Done():
		return raft.RPCResponse{Error: ctx.Err()}
	}
}
