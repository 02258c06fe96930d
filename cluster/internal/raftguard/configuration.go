package raftguard

import (
	"errors"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// StaleConfigurationAdvice is the way out for a node whose raft configuration was put back.
const StaleConfigurationAdvice = "A leader of release 0.3.0 or later repairs that within seconds. " +
	"If no node leads, start the other voters. If they are lost, see 'moniker recover --help'"

var errStaleConfiguration = errors.New("raft's configuration on this node is stale, so it must not lead")

// Configuration finds out whether raft's configuration on this node was put back. Releases 0.1.0 and
// 0.2.0 do that when a snapshot arrives late (see snapshots.go). The stale configuration goes into
// the node's next snapshots, and with them to other nodes.
//
// Nodes report the index of the newest configuration that they have applied. If this node has applied
// the log beyond such an index and has an older configuration, it has lost that entry. No majority is
// needed to know this, and a node that only lags is never suspected.
//
// Such a node may count a minority as a majority, so it sends no appends and asks for no votes. It
// still votes, because a vote depends only on terms and logs, and the others may need it for a
// leader. That leader appends its configuration again, which replaces the stale one.
type Configuration struct {
	entries   raft.LogStore
	snapshots raft.SnapshotStore
	log       hclog.Logger

	mu      sync.Mutex
	index   uint64 // of the newest configuration that was applied here
	through uint64 // the newest entry that was applied here
	lost    uint64 // the newest configuration that this node has lost; zero if there is none
	asked   uint64 // the newest configuration that another node has lost
}

// NewConfiguration returns the Configuration of a node with this store, before raft starts.
func NewConfiguration(entries raft.LogStore, snapshots raft.SnapshotStore, log hclog.Logger) *Configuration {
	return &Configuration{entries: entries, snapshots: snapshots, log: log}
}

// Applied records entries that raft has given to the state machine.
func (c *Configuration) Applied(entries []*raft.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range entries {
		c.through = max(c.through, e.Index)
		if e.Type == raft.LogConfiguration {
			c.index = max(c.index, e.Index)
		}
	}
	if c.index >= c.lost {
		c.lost = 0
	}
}

// Restored records that the newest snapshot has replaced the state, and with it raft's configuration.
func (c *Configuration) Restored() {
	kept, err := c.snapshots.List()
	if err != nil || len(kept) == 0 {
		return // raft has just opened one of them
	}
	c.mu.Lock()
	had := max(c.index, c.lost)
	c.index = kept[0].ConfigurationIndex
	c.through = kept[0].Index
	c.lost = 0
	c.mu.Unlock()
	c.Compare(had, 0) // the leader may have a stale one
}

// Report returns what other nodes compare with.
func (c *Configuration) Report() (index, lost uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.index, c.lost
}

// Compare takes the result of Report on another node.
func (c *Configuration) Compare(index, lost uint64) {
	c.mu.Lock()
	c.asked = max(c.asked, lost)
	found := max(c.index, c.lost) < index && index <= c.through
	if found {
		c.lost = index
	}
	c.mu.Unlock()
	if found && c.MayLead() != nil {
		c.log.Error("this node does not stand for election, because it has lost a change of raft's members. "+StaleConfigurationAdvice, "entry", index)
	}
}

// MayLead returns an error while raft uses a stale configuration here. It uses a newer one as soon as
// that is in the log, before it is applied.
func (c *Configuration) MayLead() error {
	c.mu.Lock()
	lost, next := c.lost, c.through+1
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

// IsLostElsewhere reports whether another node has lost the very configuration that this node has.
func (c *Configuration) IsLostElsewhere() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.asked != 0 && c.asked == c.index && c.lost == 0
}
