package raftguard

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/raftlog"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/store"
	"moniker/fsm/id"
)

const logCacheSize = 512 // number of log entries cached in memory

// raftConfig returns raft's settings. docs/raft.md has the reasons for the timeouts.
func raftConfig(self id.Node, log hclog.Logger) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(self)
	c.Logger = log
	c.HeartbeatTimeout = timing.FastTimeout
	c.ElectionTimeout = timing.FastTimeout
	c.LeaderLeaseTimeout = 250 * time.Millisecond
	c.CommitTimeout = 100 * time.Millisecond // only a fallback, because commitNotifier sends the commit index sooner
	c.MaxAppendEntries = 512                 // large, because a follower gets only one append per round trip
	c.SnapshotThreshold = math.MaxUint64     // disabled, because replica.Machine.TakeSnapshots decides when to snapshot
	c.TrailingLogs = 1                       // the store itself retains the log back to the oldest snapshot
	c.ShutdownOnRemove = false
	c.PreVoteDisabled = false
	c.BatchApplyCh = false // the leader's batcher puts commands into batches itself
	return c
}

// Start starts raft on a store. If env.Bootstrap is set and the store is empty, the node becomes the first voter.
// tune changes raft's settings in tests, and may be nil.
func Start(env *base.Env, s store.Store, machine *replica.Machine, trans *Transport, tune func(*raft.Config)) (*raft.Raft, error) {
	c := raftConfig(env.Self, raftlog.New(env, "raft"))
	if tune != nil {
		tune(c)
	}
	if env.Bootstrap {
		if err := bootstrap(c, s, trans, env.Peer); err != nil {
			return nil, err
		}
	}
	log, err := s.RaftLog(logCacheSize, env.Log)
	if err != nil {
		return nil, err
	}
	stable, err := s.RaftStable()
	if err != nil {
		return nil, err
	}
	r, err := newRaft(c, lockingFSM{machine, trans.inbox.snapshots}, log, stable, s.Snapshots, trans)
	if err != nil {
		return nil, s.StartError(err, context.Cause(env.Stopped()), machine.RestoreError())
	}
	return r, nil
}

// bootstrap writes a raft configuration with this node as the only voter, unless the store already has data.
func bootstrap(c *raft.Config, s store.Store, trans raft.Transport, addr string) error {
	switch has, err := raft.HasExistingState(s.Log, s.Stable, s.Snapshots); {
	case err != nil:
		return fmt.Errorf("read the store: %w", err)
	case has:
		return nil
	}
	first := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: c.LocalID, Address: raft.ServerAddress(addr)}}}
	if err := raft.BootstrapCluster(c, s.Log, s.Stable, s.Snapshots, trans, first); err != nil {
		return fmt.Errorf("bootstrap the cluster: %w", err)
	}
	return nil
}

// newRaft calls raft.NewRaft and converts a panic into an error. Raft panics if it cannot write its term, for example
// on a full disk, or if there is a gap between the restored snapshot and the log.
func newRaft(c *raft.Config, machine raft.FSM, log raft.LogStore, stable raft.StableStore, snapshots raft.SnapshotStore, trans raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("start raft: %v", p)
		}
	}()
	return raft.NewRaft(c, machine, log, stable, snapshots, trans)
}
