package leader

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
)

// Reader makes reads linearizable. Its methods are safe for concurrent use.
type Reader struct {
	env        *base.Env
	view       *view.View
	machine    *replica.Machine
	timing     *timing.Timing
	peers      *peer.Peers
	leadership *Leadership
	reads      atomic.Int64
}

// NewReader returns a Reader and registers it as the handler of peer.MsgRead.
func NewReader(l *Leadership, t *timing.Timing, peers *peer.Peers) *Reader {
	r := &Reader{env: l.env, view: l.view, machine: l.machine, timing: t, peers: peers, leadership: l}
	peers.Handle(peer.MsgRead, r.serveReadIndex)
	return r
}

// ReadCount returns how many reads have succeeded.
func (r *Reader) ReadCount() int64 { return r.reads.Load() }

// Read gets a read index from the leader and waits until this node has applied it. See cluster.Node.Read.
func (r *Reader) Read(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.env.Stopped(), cancel)()
	for {
		index, err := r.fetchReadIndex(ctx)
		if err == nil {
			if err = r.machine.AwaitIndex(ctx, index); err == nil {
				r.reads.Add(1)
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: the newest state could not be confirmed in time", base.ErrNoLeader)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (r *Reader) fetchReadIndex(ctx context.Context) (id.Index, error) {
	leader, self, ok := r.view.Leader()
	if !ok {
		return 0, base.ErrNoLeader
	}
	if self {
		return r.readIndex(ctx)
	}
	ctx, cancel := r.timing.WithTimeout(ctx, base.ProgressTimeout)
	defer cancel()
	answer, err := r.peers.Call(ctx, leader, peer.MsgRead, nil)
	if err != nil {
		return 0, err
	}
	if len(answer) < 8 {
		return 0, errors.New("the answer is malformed")
	}
	return id.Index(binary.BigEndian.Uint64(answer)), nil
}

func (r *Reader) serveReadIndex(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
	ctx, cancel := r.timing.WithTimeout(ctx, base.ProgressTimeout) // the requesting node uses the same timeout
	defer cancel()
	index, err := r.readIndex(ctx)
	if err != nil {
		return nil, err
	}
	return binary.BigEndian.AppendUint64(nil, uint64(index)), nil
}

// readIndex runs on the leader. It returns an index that covers everything acknowledged so
// far.
//
// Every acknowledged command either went through the current batcher or was already in the log when this node became
// leader. Once this node has applied all submitted entries, its applied index therefore covers those commands.
// confirmLeadership then proves that no other node has become leader in the meantime. Raft's commit index cannot be
// used, because no-ops and barriers never reach the state machine.
func (r *Reader) readIndex(ctx context.Context) (id.Index, error) {
	b := r.leadership.current.Load()
	if b == nil || !r.view.IsLeader() {
		return 0, base.ErrNoLeader
	}
	if err := b.awaitApplied(ctx); err != nil {
		return 0, err
	}
	index := r.view.Applied()
	if err := r.confirmLeadership(ctx, b.term); err != nil {
		return 0, err
	}
	return index, nil
}

// confirmLeadership returns nil once a majority of the voters, including this node, has answered that it knows of no
// later term. A leader of a later term would have needed a vote from one of those voters. No newer leader can
// therefore have acknowledged a write before this call.
//
// raft.VerifyLeader cannot be used, because it also counts responses to heartbeats that were sent before the call. A
// process that resumes after a long pause finds such stale responses waiting. In addition, package raftguard may
// report a heartbeat as acknowledged before the follower has responded.
func (r *Reader) confirmLeadership(ctx context.Context, term uint64) error {
	ctx, cancel := r.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	voters := r.view.Voters()
	if !base.AtLeastN(ctx, voters, len(voters)/2+1, func(ctx context.Context, node id.Node) bool {
		report, err := r.peers.Report(ctx, node)
		return err == nil && report.Term == term
	}) {
		return base.ErrNoLeader
	}
	return nil
}
