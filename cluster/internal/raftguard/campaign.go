package raftguard

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

// WaitForCurrentRPC waits until raft has finished the request that it is processing. It returns false if ctx ends
// first. It works by sending raft an append with term 0, which raft rejects without side effects once it has a term.
func (t *Transport) WaitForCurrentRPC(ctx context.Context) bool {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	return t.inbox.deliverAndWait(ctx, raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: header}}).Error == nil
}

// Campaign makes raft start an election without a pre-vote, as in a leadership transfer, and reports whether the
// election started. Raft would start the election even on a leader or non-voter, so Campaign proceeds only if confirm
// returns true. confirm is called after raft has finished all requests from other nodes, and no further request is
// delivered until raft is a candidate.
func (t *Transport) Campaign(ctx context.Context, confirm func() bool) bool {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	started := make(chan bool, 1)
	select {
	case t.inbox.localWork <- func() {
		started <- t.WaitForCurrentRPC(ctx) && confirm() && t.inbox.deliverAndWait(ctx, raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}}).Error == nil
	}:
		return <-started
	case <-ctx.Done():
		return false
	}
}

// latePreVoteDelay is how long the response to a pre-vote waits if its term has already begun.
const latePreVoteDelay = 50 * time.Millisecond

// answerPreVote responds to a pre-vote request for the given term. Raft grants a pre-vote during an election, because
// it knows no leader. The requesting node would then split the vote or start a higher term. There are two guards:
//
//   - While this node runs an election started by TimeoutNow, it refuses.
//   - If the term has already begun, the response waits, so that the request for a vote in that term arrives first
//     and ends the candidacy. A refusal would cost a timeout if that request was lost.
func (in *inbox) answerPreVote(ctx context.Context, rpc raft.RPC, term uint64) {
	if time.Now().Before(in.campaignDeadline) {
		rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term}, nil)
		return
	}
	answer := in.deliverAndWait(ctx, rpc)
	respond := func() { rpc.Respond(answer.Response, answer.Error) }
	if term == in.term() { // read only now, because raft may have been storing the term when the request arrived
		time.AfterFunc(latePreVoteDelay, respond)
	} else {
		respond()
	}
}

// MayLead reports whether this node may campaign and lead, which is false while its disk is stalled or its raft
// configuration is stale. See ConfigurationGuard.
func (t *Transport) MayLead() bool { return t.mayLead() == nil && !t.disk.isStalled() }

// IsConnected reports whether the given node has an open raft connection to this node.
func (t *Transport) IsConnected(node id.Node) bool { return t.inbound.has(node) }

// Disconnected returns a channel that is signaled when IsConnected becomes false for some node. Only one goroutine
// may receive from it.
func (t *Transport) Disconnected() <-chan struct{} { return t.inbound.disconnected }

// inboundConns counts the connections that raft has accepted from each node.
type inboundConns struct {
	disconnected base.Signal

	mu   sync.Mutex
	open map[id.Node]int
}

// add counts a new connection from the node. The caller must call the returned function when the connection closes.
// Extra calls have no effect.
func (c *inboundConns) add(node id.Node) (closed func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[node]++
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.open[node]--
		if c.open[node] == 0 {
			delete(c.open, node)
			c.disconnected.Notify()
		}
	})
}

func (c *inboundConns) has(node id.Node) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[node] > 0
}
