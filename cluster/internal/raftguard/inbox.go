package raftguard

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/timing"
)

// inbox stands between the network and raft's main loop. Every request of another node passes it,
// one at a time, so that the rules which raft v1.7.3 lacks can be applied first. They are in
// snapshots.go and votes.go.
type inbox struct {
	network    <-chan raft.RPC
	raft       chan raft.RPC
	own        chan func()               // work of this node that no request may interrupt
	applied    func() uint64             // the newest entry that raft has given to the state machine
	servers    func() []raft.Server      // raft's newest configuration
	lostLeader func() raft.ServerAddress // see view.View.LostLeader
	halt       func(error)               // ends the node, and with it the context of run
	timing     *timing.Timing
	snapshots  snapshotLock
	log        hclog.Logger

	standsUntil time.Time   // the end of the election that TimeoutNow has begun; belongs to run
	installed   snapshotEnd // of the last snapshot that raft has installed; belongs to run
}

// run passes requests to raft until ctx ends.
func (in *inbox) run(ctx context.Context) {
	var receiving sync.WaitGroup
	defer receiving.Wait() // the port closes their connections when ctx ends
	received := make(chan raft.RPC)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case work := <-in.own:
			work()
		case rpc := <-received:
			in.offerSnapshot(ctx, rpc)
			in.snapshots.unlock()
		case rpc := <-in.network:
			if _, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok {
				receiving.Go(func() { in.receiveSnapshot(ctx, rpc, received) })
			} else if !in.refusesRival(rpc) {
				in.pass(ctx, rpc)
			}
		}
	}
}

// pass gives a request to raft. It returns when raft has taken it, or when ctx ends.
func (in *inbox) pass(ctx context.Context, rpc raft.RPC) {
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		skipApplied(req, in.applied())
		in.installed.skipComparison(req)
	case *raft.TimeoutNowRequest:
		in.standsUntil = time.Now().Add(in.timing.Stretch(timing.FastTimeout))
	case *raft.RequestVoteRequest:
		presentAsVoter(&req.RPCHeader, in.servers())
		if in.lostLeader() != "" {
			req.LeadershipTransfer = true // raft then votes although it names a leader
		}
	case *raft.RequestPreVoteRequest:
		presentAsVoter(&req.RPCHeader, in.servers())
		if lost := in.lostLeader(); lost != "" {
			req.Addr = []byte(lost) // raft grants a pre-vote only to its leader, and records none
		}
	}
	select {
	case in.raft <- rpc:
	case <-ctx.Done():
	}
}

// ask gives a request to raft and returns its answer, or the error of ctx.
func (in *inbox) ask(ctx context.Context, rpc raft.RPC) raft.RPCResponse {
	answers := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answers
	in.pass(ctx, rpc)
	select {
	case answer := <-answers:
		return answer
	case <-ctx.Done():
		return raft.RPCResponse{Error: ctx.Err()}
	}
}
