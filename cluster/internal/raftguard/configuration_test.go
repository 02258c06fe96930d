package raftguard

import (
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestConfigurationIsStaleOnlyIfNewerConfigurationWasLost(t *testing.T) {
	log, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	c := NewConfigurationGuard(log, snapshots, hclog.NewNullLogger())
	restore := func(configuration, through uint64) {
		if _, err := snapshots.Create(1, through, 1, raft.Configuration{}, configuration, nil); err != nil {
			t.Fatal(err)
		}
		c.OnRestored()
	}
	repair := []*raft.Log{{Index: 101}, {Index: 102, Type: raft.LogConfiguration}}
	for _, step := range []struct {
		what  string
		do    func()
		stale bool
	}{
		{"it starts from a snapshot", func() { restore(10, 100) }, false},
		{"another node lags, or has applied nothing", func() { c.CompareWithPeer(5, 0); c.CompareWithPeer(0, 0) }, false},
		{"it lags itself", func() { c.CompareWithPeer(101, 0) }, false},
		{"another node has applied a configuration that its snapshot should have", func() { c.CompareWithPeer(100, 0) }, true},
		{"an entry follows", func() { log.StoreLog(repair[0]) }, true},
		{"a configuration is in its log", func() { log.StoreLog(repair[1]) }, false},
		{"that is applied", func() { c.OnApplied(repair) }, false},
		{"the leader's snapshot has an older configuration", func() { restore(10, 200) }, true},
		{"the next has the right one", func() { restore(102, 300) }, false},
	} {
		step.do()
		if (c.CheckNotStale() != nil) != step.stale {
			t.Errorf("%s: %v", step.what, c.CheckNotStale())
		}
	}
}
