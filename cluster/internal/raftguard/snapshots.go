package raftguard

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/replica"
)

// A follower that already has a snapshot's last entry must keep its log and its state (Raft paper, figure 13, step
// 6). Raft v1.7.3 installs every snapshot. A late snapshot would roll back the follower's configuration, and a
// minority could then elect a second leader (split brain).

// receiveSnapshot reads a complete snapshot into memory, checks that it can be restored, and sends the request on the
// channel named received. Without this step, raft would read the snapshot in its main loop, and could not vote while
// the sender is slow or frozen. Raft would also replace its log even if the snapshot is corrupt.
//
// receiveSnapshot locks in.snapshots, and the reader of the channel must unlock it. Waiting for the lock here lets
// the inbox keep delivering vote requests.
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

// installSnapshotIfNeeded lets raft install a snapshot, unless this node already has the snapshot's last entry. To
// check for that entry, it sends raft an empty append that names the entry as PrevLogEntry. The log cannot change
// between the check and the install, because the inbox delivers no other request in between.
//
// installSnapshotIfNeeded blocks until raft has finished the install, so that the inbox checks the next request
// against the updated applied index.
func (in *inbox) installSnapshotIfNeeded(ctx context.Context, rpc raft.RPC) {
	req := rpc.Command.(*raft.InstallSnapshotRequest)
	answer := in.deliverAndWait(ctx, raft.RPC{Command: &raft.AppendEntriesRequest{
		RPCHeader: req.RPCHeader, Term: req.Term, PrevLogEntry: req.LastLogIndex, PrevLogTerm: req.LastLogTerm,
	}})
	// Read the applied index again, because raft may have been processing an earlier append.
	if probe, ok := answer.Response.(*raft.AppendEntriesResponse); ok && (probe.Success || req.LastLogIndex <= in.applied()) {
		in.log.Info("ignored a snapshot of the leader, because this node has its entries", "index", req.LastLogIndex)
		rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: probe.RPCHeader, Term: probe.Term, Success: probe.Term == req.Term}, nil)
		return
	}
	if answer.Error == nil {
		answer = in.installSnapshot(ctx, rpc)
	}
	rpc.Respond(answer.Response, answer.Error)
}

// installSnapshot passes a snapshot to raft, and halts the node if the install fails. The snapshot is valid and in
// memory, so any failure is local. The store may already have discarded the log, and raft would continue as if the
// log still existed.
func (in *inbox) installSnapshot(ctx context.Context, rpc raft.RPC) raft.RPCResponse {
	answer := in.deliverAndWait(ctx, rpc)
	if answer.Error != nil && ctx.Err() == nil {
		in.halt(fmt.Errorf("this node failed to install the leader's snapshot: %w", answer.Error))
		<-ctx.Done() // block until the node stops, so that raft gets no further request
	}
	if resp, ok := answer.Response.(*raft.InstallSnapshotResponse); ok && resp.Success {
		req := rpc.Command.(*raft.InstallSnapshotRequest)
		in.installed = snapshotEnd{index: req.LastLogIndex, term: req.LastLogTerm}
	}
	return answer
}

// snapshotEnd is the last entry of a snapshot.
type snapshotEnd struct{ index, term uint64 }

// skipPrevLogCheck disables raft's log consistency check for an append that directly follows the snapshot's last
// entry. After installing a snapshot, raft still caches the last entry of its old log. If the old log reached at
// least as far as the snapshot, raft would compare the append with the old log and refuse the append forever.
func (end snapshotEnd) skipPrevLogCheck(req *raft.AppendEntriesRequest) {
	if req.PrevLogEntry == end.index && req.PrevLogTerm == end.term {
		req.PrevLogEntry = 0
		req.PrevLogTerm = 0
	}
}

// trimAppliedEntries removes from an append request the entries that this node has already applied. Removing them is
// safe, because committed entries are identical on every leader. If they stayed in the request, raft would look for
// them in its log, and would refuse the append if a snapshot has replaced them.
func trimAppliedEntries(req *raft.AppendEntriesRequest, applied uint64) {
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
