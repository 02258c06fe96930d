package integrity

import (
	"context"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	witnessKey          = "moniker.witness" // stable store key for the applied indexes of other nodes
	witnessSaveInterval = time.Minute       // how often the indexes are saved if they have changed
)

// sumName marks the checksum of the saved indexes. It has the form of one more node, and older data lacks it. It comes
// first, so that damage to an index cannot hide it.
const sumName id.Node = "crc32"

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
	applied := map[id.Node]id.Index{}
	err := peer.ReadPerNodeValues(stable, witnessKey, func(node id.Node, d *wire.Decoder) { applied[node] = id.Index(d.Uint()) })
	sum, hasSum := applied[sumName]
	delete(applied, sumName)
	if err != nil || (hasSum && sum != id.Index(crc32.ChecksumIEEE(encodeIndexes(applied)))) {
		log.Warn("ignoring what raft.db records of the other nodes' progress, because it is damaged: check this node's disk")
		clear(applied)
	}
	return &Witness{stable: stable, applied: applied}
}

// encodeIndexes encodes the applied indexes of nodes, always in the same order.
func encodeIndexes(applied map[id.Node]id.Index) []byte {
	var e wire.Encoder
	for _, node := range slices.Sorted(maps.Keys(applied)) {
		e.String(string(node))
		e.Uint(uint64(applied[node]))
	}
	return e.Bytes()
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
	indexes := encodeIndexes(w.applied)
	changed := w.unsaved
	w.unsaved = false
	w.mu.Unlock()
	if !changed {
		return nil
	}
	sum := encodeIndexes(map[id.Node]id.Index{sumName: id.Index(crc32.ChecksumIEEE(indexes))})
	return w.stable.Set([]byte(witnessKey), append(sum, indexes...))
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
