package raftguard

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/replica"
)

// A follower that has the last entry of a snapshot must keep its log and its state (Raft paper,
// figure 13, step 6). Raft v1.7.3 installs every snapshot. One that arrives late would put the
// follower's configuration back, and a minority could then elect a second leader: a split brain.

// receiveSnapshot reads a whole snapshot into memory, checks that it can be restored, and sends the
// request to received. Raft would read it in its main loop, and could not vote while the sender is
// slow or frozen. It would also store a snapshot that does not open, in place of its log.
//
// The receiver must unlock in.snapshots. This goroutine waits for that lock, so that votes pass meanwhile.
func (in *inbox) receiveSnapshot(ctx context.Context, rpc raft.RPC, received chan<- raft.RPC) {
	data, err := io.ReadAll(rpc.Reader)
	if err == nil && int64(len(data)) != rpc.Command.(*raft.InstallSnapshotRequest).Size {
		err = io.ErrUnexpectedEOF
	}
	if err == nil {
		_, err = replica.ReadSnapshot(bytes.NewReader(data))
	}
	if err != nil {
		if ctx.Err() == nil {
			in.log.Warn("refused a snapshot of the leader, because it is incomplete or cannot be restored", "why", err)
		}
		rpc.Respond(&raft.InstallSnapshotResponse{}, err)
		return
	}
	if err := in.snapshots.lock(ctx); err != nil {
		rpc.Respond(&raft.InstallSnapshotResponse{}, err)
		return
	}
	rpc.Reader = bytes.NewReader(data)
	select {
	case received <- rpc:
	case <-ctx.Done():
		in.snapshots.unlock()
	}
}

// offerSnapshot lets raft install a snapshot, unless this node has its last entry. To find that out,
// it gives raft an empty append that follows this entry. The answer still holds when raft gets the
// snapshot, because the inbox passes no other request in between.
//
// offerSnapshot returns when raft has finished, so that the next request is compared with the applied
// index after the snapshot.
func (in *inbox) offerSnapshot(ctx context.Context, rpc raft.RPC) {
	req := rpc.Command.(*raft.InstallSnapshotRequest)
	answer := in.ask(ctx, raft.RPC{Command: &raft.AppendEntriesRequest{
		RPCHeader: req.RPCHeader, Term: req.Term, PrevLogEntry: req.LastLogIndex, PrevLogTerm: req.LastLogTerm,
	}})
	// The applied index is read again, because raft may still have been busy with an append before.
	if probe, ok := answer.Response.(*raft.AppendEntriesResponse); ok && (probe.Success || req.LastLogIndex <= in.applied()) {
		in.log.Info("ignored a snapshot of the leader, because this node has its entries", "index", req.LastLogIndex)
		rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: probe.RPCHeader, Term: probe.Term, Success: probe.Term == req.Term}, nil)
		return
	}
	if answer.Error == nil {
		answer = in.install(ctx, rpc)
	}
	rpc.Respond(answer.Response, answer.Error)
}

// install gives a snapshot to raft, and ends the node if raft fails. The snapshot is whole and in
// memory, so the fault is this node's. The store may have discarded the log already, and raft would
// continue as if it had that log.
func (in *inbox) install(ctx context.Context, rpc raft.RPC) raft.RPCResponse {
	answer := in.ask(ctx, rpc)
	if answer.Error != nil && ctx.Err() == nil {
		in.halt(fmt.Errorf("this node failed to install the leader's snapshot: %w", answer.Error))
		<-ctx.Done() // so that raft gets no further request
	}
	if resp, ok := answer.Response.(*raft.InstallSnapshotResponse); ok && resp.Success {
		req := rpc.Command.(*raft.InstallSnapshotRequest)
		in.installed = snapshotEnd{index: req.LastLogIndex, term: req.LastLogTerm}
	}
	return answer
}

// snapshotEnd is the last entry of a snapshot.
type snapshotEnd struct{ index, term uint64 }

// skipComparison makes raft accept an append that follows this very entry. Until its next append,
// raft remembers the end of the log that the snapshot has replaced. If that log was not shorter than
// the snapshot, raft would compare the append with it, and refuse it for ever.
func (end snapshotEnd) skipComparison(req *raft.AppendEntriesRequest) {
	if req.PrevLogEntry == end.index && req.PrevLogTerm == end.term {
		req.PrevLogEntry = 0
		req.PrevLogTerm = 0
	}
}

// skipApplied removes the part of an append that this node has applied. Those entries are
// committed, so every leader that raft accepts has the same ones. Raft would look for them in its
// log, and refuse the append if a snapshot has replaced them.
func skipApplied(req *raft.AppendEntriesRequest, applied uint64) {
	switch {
	case req.PrevLogEntry+uint64(len(req.Entries)) <= applied:
		// The request becomes a heartbeat, of which raft only checks the term.
		req.PrevLogEntry = 0
		req.PrevLogTerm = 0
		req.Entries = nil
		req.LeaderCommitIndex = 0
	case req.PrevLogEntry < applied:
		skip := applied - req.PrevLogEntry
		req.PrevLogEntry = applied
		req.PrevLogTerm = req.Entries[skip-1].Term
		req.Entries = req.Entries[skip:]
	}
}
