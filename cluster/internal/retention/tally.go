package retention

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const tallyKey = "moniker.erased-by-size"

// Tally counts the messages that retention.bytes has erased. The leader adds to it, and each node keeps the
// highest count that it has heard of, so that the count outlives leaders. It is only shown to operators.
type Tally struct {
	stable  raft.StableStore
	changed base.Signal

	mu     sync.Mutex
	erased peer.ErasedBySize
}

// NewTally returns the count that a store has. It begins at zero if the store has none that can be read.
func NewTally(stable raft.StableStore) *Tally {
	t := &Tally{stable: stable, changed: base.NewSignal()}
	if saved, err := stable.Get([]byte(tallyKey)); err == nil {
		t.erased.Code(wire.NewDecoder(saved).Coder())
	}
	return t
}

// Get returns the count.
func (t *Tally) Get() peer.ErasedBySize {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.erased
}

// Add counts messages that this node has erased.
func (t *Tally) Add(messages int64, at id.Wall) {
	t.Merge(peer.ErasedBySize{Messages: t.Get().Messages + messages, Last: at})
}

// Merge takes another count if it is higher. It does not block.
func (t *Tally) Merge(other peer.ErasedBySize) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if other.Messages > t.erased.Messages {
		t.erased = other
		t.changed.Poke()
	}
}

// Run saves the count after each change, until ctx ends. write is store.Store.Write.
func (t *Tally) Run(ctx context.Context, write func(what string, write func() error) error) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.changed:
		}
		var e wire.Encoder
		erased := t.Get()
		erased.Code(e.Coder())
		_ = write("save what retention has erased", func() error { return t.stable.Set([]byte(tallyKey), e.Bytes()) }) // an error ends the node
	}
}
