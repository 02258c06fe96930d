package raftguard

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

// Settle waits until raft has finished the request that it is working on. It returns false if ctx ends
// first. It sends an append of term 0, which raft answers and ignores once it has a term.
func (t *Transport) Settle(ctx context.Context) bool {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	return t.inbox.ask(ctx, raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: header}}).Error == nil
}

// Campaign makes raft stand for election without a pre-vote, as in a handover, and reports whether it
// has. Raft does that in any state, even as a leader or a non-voter. So due must confirm it. It is called
// when raft has finished all requests of other nodes, and none passes until raft is a candidate.
func (t *Transport) Campaign(ctx context.Context, due func() bool) bool {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	stood := make(chan bool, 1)
	select {
	case t.inbox.own <- func() {
		stood <- t.Settle(ctx) && due() && t.inbox.ask(ctx, raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}}).Error == nil
	}:
		return <-stood
	case <-ctx.Done():
		return false
	}
}

// refusesRival refuses a pre-vote while an election by TimeoutNow runs, and reports whether it has. A
// candidate knows no leader, so raft would grant it, and the other node would split the vote or end the term.
func (in *inbox) refusesRival(rpc raft.RPC) bool {
	req, asks := rpc.Command.(*raft.RequestPreVoteRequest)
	if !asks || !time.Now().Before(in.standsUntil) {
		return false
	}
	rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: req.Term}, nil)
	return true
}

// MayLead reports whether this node asks for votes. See Configuration.
func (t *Transport) MayLead() bool { return t.mayLead() == nil }

// IsConnected reports whether raft on another node has a connection to this one.
func (t *Transport) IsConnected(node id.Node) bool { return t.callers.has(node) }

// Disconnected returns a channel that receives after IsConnected has become false for some node. It has
// one receiver.
func (t *Transport) Disconnected() <-chan struct{} { return t.callers.left }

// callers counts the connections that raft has accepted from each node.
type callers struct {
	left base.Signal

	mu   sync.Mutex
	open map[id.Node]int
}

// add counts a connection until closed is called, which may happen more than once.
func (c *callers) add(node id.Node) (closed func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[node]++
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.open[node]--
		if c.open[node] == 0 {
			delete(c.open, node)
			c.left.Poke()
		}
	})
}

func (c *callers) has(node id.Node) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[node] > 0
}
