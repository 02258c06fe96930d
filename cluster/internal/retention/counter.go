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

const erasedCounterKey = "moniker.erased-by-size"

// ErasedCounter counts the messages erased because of retention.bytes. The leader increments it, and every node
// stores the highest count that it has seen, so that the count survives leader changes. The count is used only for
// display to operators.
type ErasedCounter struct {
	stable  raft.StableStore
	changed base.Signal

	mu     sync.Mutex
	erased peer.ErasedBySize
}

// NewErasedCounter loads the counter from stable. It starts at zero if no saved value can be read.
func NewErasedCounter(stable raft.StableStore) *ErasedCounter {
	t := &ErasedCounter{stable: stable, changed: base.NewSignal()}
	if saved, err := stable.Get([]byte(erasedCounterKey)); err == nil {
		t.erased.Serialize(wire.NewDecoder(saved).Coder())
	}
	return t
}

// Get returns the count.
func (c *ErasedCounter) Get() peer.ErasedBySize {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.erased
}

// Add counts messages that this node has erased.
func (c *ErasedCounter) Add(messages int64, at id.Wall) {
	c.Merge(peer.ErasedBySize{Messages: c.Get().Messages + messages, Last: at})
}

// Merge adopts another node's count if it is higher than the local count. It does not block.
func (c *ErasedCounter) Merge(other peer.ErasedBySize) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if other.Messages > c.erased.Messages {
		c.erased = other
		c.changed.Notify()
	}
}

// Run saves the count after each change, until ctx is done. The write argument must be store.Store.Write.
func (c *ErasedCounter) Run(ctx context.Context, write func(what string, write func() error) error) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.changed:
		}
		var e wire.Encoder
		erased := c.Get()
		erased.Serialize(e.Coder())
		_ = write("save what retention has erased", func() error { return c.stable.Set([]byte(erasedCounterKey), e.Bytes()) }) // a failed write halts the node
	}
}
