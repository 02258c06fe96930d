package integrity

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

const (
	witnessKey          = "moniker.witness" // stable store key for the applied indexes of other nodes
	witnessSaveInterval = time.Minute       // how often the indexes are saved if they have changed
)

// Witness remembers the newest entry that each other node is known to have applied. Such
// an entry is committed and was on that node's disk. If the node's data ends before it,
// the node has lost data.
type Witness struct {
	stable raft.StableStore

	mu      sync.Mutex
	applied map[id.Node]id.Index
	unsaved bool // the indexes have changed since they were last saved
}

// NewWitness returns a Witness initialized with the indexes saved in the stable store. It drops them if they are damaged,
// because a wrong index would stop a healthy node.
func NewWitness(stable raft.StableStore, log hclog.Logger) *Witness {
	applied, intact := readWitnessRecord(stable)
	if !intact {
		log.Warn("ignoring what raft.db records of the other nodes' progress, because it is damaged: check this node's disk")
		clear(applied)
	}
	return &Witness{stable: stable, applied: applied}
}

// Record records that a node has applied an entry.
func (w *Witness) Record(node id.Node, index id.Index) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index > w.applied[node] {
		w.applied[node], w.unsaved = index, true
	}
}

// appliedIndex returns the newest entry that a node is known to have applied, or zero.
func (w *Witness) appliedIndex(node id.Node) id.Index {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.applied[node]
}

// save writes changes to the store. It removes nodes that are no longer members.
func (w *Witness) save(member func(id.Node) bool) error {
	w.mu.Lock()
	maps.DeleteFunc(w.applied, func(node id.Node, _ id.Index) bool { return !member(node) })
	record := encodeWitnessRecord(w.applied)
	changed := w.unsaved
	w.unsaved = false
	w.mu.Unlock()
	if !changed {
		return nil
	}
	return w.stable.Set([]byte(witnessKey), record)
}

// AppliedIndexes returns the newest entry that each other node is known to have applied.
func (w *Witness) AppliedIndexes() map[id.Node]id.Index {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.applied)
}

// SavePeriodically saves the members' applied indexes once a minute, and a last time when ctx ends. write must be
// store.Store.Write, which stops the node on an error.
func (w *Witness) SavePeriodically(ctx context.Context, isMember func(id.Node) bool, write func(what string, write func() error) error) {
	for ended := false; !ended; {
		base.Sleep(ctx, witnessSaveInterval)
		ended = ctx.Err() != nil
		_ = write("save the progress of other nodes", func() error { return w.save(isMember) })
	}
}
