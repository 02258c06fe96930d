package raftguard

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
)

func TestRaftConfigIsValidAndHasRequiredSettings(t *testing.T) {
	c := raftConfig("me", hclog.NewNullLogger())
	if err := raft.ValidateConfig(c); err != nil {
		t.Error(err)
	}
	for _, n := range []struct {
		what string
		ok   bool
		why  string
	}{
		{"CommitTimeout 100 ms", c.CommitTimeout == 100*time.Millisecond, "an idle leader sends few messages, because commitNotifier is faster"},
		{"TrailingLogs 1", c.TrailingLogs == 1, "the store takes 0 for entries that conflict, and more may be large"},
		{"time-outs 300 ms", c.HeartbeatTimeout == 300*time.Millisecond && c.ElectionTimeout == 300*time.Millisecond, "a dead leader is replaced in 0.7 s"},
		{"leader lease 250 ms", c.LeaderLeaseTimeout == 250*time.Millisecond, "a leader that was cut off gives up before others elect"},
		{"PreVote", !c.PreVoteDisabled, "a node that was cut off must not end a leader when it is back"},
		{"no BatchApplyCh", !c.BatchApplyCh, "the leader's batcher does it"},
		{"no ShutdownOnRemove", !c.ShutdownOnRemove, "the state says who is removed"},
		{"no NotifyCh", c.NotifyCh == nil, "it blocks raft's main goroutine"},
		{"a cache that holds an append", logCacheSize >= 512 && c.MaxAppendEntries <= logCacheSize, "otherwise the leader reads from disk what it sends"},
	} {
		if !n.ok {
			t.Errorf("want %s: %s", n.what, n.why)
		}
	}
}

// Replicas can diverge if raft installs its fast path for heartbeats (hashicorp/raft#695).
func TestRaftCannotInstallItsHeartbeatFastPath(t *testing.T) {
	r := new(Transport) // delegating to the nil NetworkTransport would panic
	r.SetHeartbeatHandler(func(raft.RPC) { t.Error("called") })
}

// Without a size limit, an append of 64 large entries would time out on a slow link at every retry.
func TestAppendIsLimitedInBytes(t *testing.T) {
	for _, c := range []struct{ size, want int }{{100, 64}, {base.MaxBundleBytes, base.MaxInFlight}, {2 * maxAppendBytes, 1}} {
		trans := &Transport{
			mayLead: func() error { return nil }, term: func() uint64 { return 2 }, // the term is over, so nothing is sent
			notifier: newCommitNotifier(func() uint64 { return 0 }, nil), addressChanges: newAddressChangeGuard(), disk: stallFor(t.Context(), 0),
			backoff: newAppendBackoff(t.Context(), func(raft.ServerID, uint64) bool { return false }),
		}
		args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 10, LeaderCommitIndex: 1000, Entries: slices.Repeat([]*raft.Log{{Data: make([]byte, c.size)}}, 64)}
		_ = trans.AppendEntries("n", "n", args, new(raft.AppendEntriesResponse))
		if len(args.Entries) != c.want || args.LeaderCommitIndex != uint64(10+c.want) {
			t.Errorf("entries of %d bytes: %d are sent, and %d is committed", c.size, len(args.Entries), args.LeaderCommitIndex)
		}
	}
}
