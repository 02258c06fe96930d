package raftguard

import (
	"errors"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// StaleConfigurationAdvice tells the operator how to recover a node whose raft configuration has reverted to an older
// one.
const StaleConfigurationAdvice = "A leader repairs that within seconds. " +
	"If no node leads, start the other voters. If they are lost, see 'moniker recover --help'"

var errStaleConfiguration = errors.New("raft's configuration on this node is stale, so it must not lead")

// ConfigurationGuard detects that this node's raft configuration has reverted to an older one. A late snapshot
// caused that in releases 0.1.0 and 0.2.0 (see snapshots.go). Their data directories can therefore hold a snapshot with
// a stale configuration, which spreads to other nodes.
//
// Each node reports the log index of the latest raft configuration that it has applied. If this node has applied the
// log past a reported index but still uses an older configuration, this node has lost the reported configuration.
// This check needs no majority, and never flags a node that is merely lagging.
//
// A node with a stale configuration may mistake a minority for a majority, so it sends no appends and requests no
// votes. It still votes, because a vote depends only on terms and logs, and the others may need it to elect a leader.
// That leader appends its configuration again, which replaces the stale configuration.
type ConfigurationGuard struct {
	entries   raft.LogStore
	snapshots raft.SnapshotStore
	log       hclog.Logger

	mu         sync.Mutex
	index      uint64 // index of the latest configuration applied here
	applied    uint64 // index of the latest entry applied here
	lost       uint64 // index of the latest configuration that this node has lost; zero if there is none
	lostByPeer uint64 // index of the latest configuration that another node has lost
}

// NewConfigurationGuard returns a ConfigurationGuard for the given stores. It must be called before raft starts.
func NewConfigurationGuard(entries raft.LogStore, snapshots raft.SnapshotStore, log hclog.Logger) *ConfigurationGuard {
	return &ConfigurationGuard{entries: entries, snapshots: snapshots, log: log}
}

// OnApplied records entries that raft has given to the state machine.
func (c *ConfigurationGuard) OnApplied(entries []*raft.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range entries {
		c.applied = max(c.applied, e.Index)
		if e.Type == raft.LogConfiguration {
			c.index = max(c.index, e.Index)
		}
	}
	if c.index >= c.lost {
		c.lost = 0
	}
}

// OnRestored records that the newest snapshot has replaced the state, and with it raft's configuration.
func (c *ConfigurationGuard) OnRestored() {
	kept, err := c.snapshots.List()
	if err != nil || len(kept) == 0 {
		return // unexpected, because raft has just restored a snapshot
	}
	c.mu.Lock()
	had := max(c.index, c.lost)
	c.index = kept[0].ConfigurationIndex
	c.applied = kept[0].Index
	c.lost = 0
	c.mu.Unlock()
	c.CompareWithPeer(had, 0) // the leader's snapshot may contain a stale configuration
}

// Report returns the index of the latest configuration applied here, and the index of a configuration that this node
// has lost, or zero. Other nodes pass both to CompareWithPeer.
func (c *ConfigurationGuard) Report() (index, lost uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.index, c.lost
}

// CompareWithPeer checks this node's configuration against the result of another node's Report, and records whether
// either node has lost a configuration.
func (c *ConfigurationGuard) CompareWithPeer(index, lost uint64) {
	c.mu.Lock()
	c.lostByPeer = max(c.lostByPeer, lost)
	found := max(c.index, c.lost) < index && index <= c.applied
	if found {
		c.lost = index
	}
	c.mu.Unlock()
	if found && c.CheckNotStale() != nil {
		c.log.Error("this node does not stand for election, because it has lost a membership change. "+StaleConfigurationAdvice, "entry", index)
	}
}

// CheckNotStale returns an error while this node's raft uses a stale configuration. The error clears as soon as a
// newer configuration is in the log, because raft uses a configuration before applying it.
func (c *ConfigurationGuard) CheckNotStale() error {
	c.mu.Lock()
	lost, next := c.lost, c.applied+1
	c.mu.Unlock()
	if lost == 0 {
		return nil
	}
	for e := new(raft.Log); c.entries.GetLog(next, e) == nil; next++ {
		if e.Type == raft.LogConfiguration {
			return nil
		}
	}
	return errStaleConfiguration
}

// IsLostByPeer reports whether another node has lost the current raft configuration and reverted to an older one.
func (c *ConfigurationGuard) IsLostByPeer() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lostByPeer != 0 && c.lostByPeer == c.index && c.lost == 0
}
