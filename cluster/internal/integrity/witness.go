package integrity

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	witnessKey   = "moniker.witness" // where the store has what this node knows of others
	witnessEvery = time.Minute       // how often it is written if it has changed
)

// Witness remembers the newest entry that each other node is known to have applied. Such
// an entry is committed and was on that node's disk. If the node's data ends before it,
// the node has lost data.
type Witness struct {
	stable raft.StableStore

	mu      sync.Mutex
	applied map[id.Node]id.Index
	unsaved bool // applied has changed since the last save
}

// NewWitness reads what the store has from earlier processes.
func NewWitness(stable raft.StableStore) (*Witness, error) {
	w := &Witness{stable: stable, applied: map[id.Node]id.Index{}}
	return w, peer.ReadByNode(stable, witnessKey, func(node id.Node, d *wire.Decoder) { w.applied[node] = id.Index(d.Uint()) })
}

// Record records that a node has applied an entry.
func (w *Witness) Record(node id.Node, index id.Index) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index > w.applied[node] {
		w.applied[node], w.unsaved = index, true
	}
}

// appliedBy returns the newest entry that a node is known to have applied, or zero.
func (w *Witness) appliedBy(node id.Node) id.Index {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.applied[node]
}

// save writes changes to the store. It removes nodes that are no longer members.
func (w *Witness) save(member func(id.Node) bool) error {
	w.mu.Lock()
	var e wire.Encoder
	for node, index := range w.applied {
		if !member(node) {
			delete(w.applied, node)
			continue
		}
		e.String(string(node))
		e.Uint(uint64(index))
	}
	news := w.unsaved
	w.unsaved = false
	w.mu.Unlock()
	if !news {
		return nil
	}
	return w.stable.Set([]byte(witnessKey), e.Bytes())
}

// Known returns the newest entry that each other node is known to have applied.
func (w *Witness) Known() map[id.Node]id.Index {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.applied)
}

// Keep saves what this node knows of the members once a minute, and when ctx ends. write is
// store.Store.Write, whose error ends the node.
func (w *Witness) Keep(ctx context.Context, isMember func(id.Node) bool, write func(what string, write func() error) error) {
	for ended := false; !ended; {
		base.Pause(ctx, witnessEvery)
		ended = ctx.Err() != nil
		_ = write("save how far other nodes are", func() error { return w.save(isMember) })
	}
}
