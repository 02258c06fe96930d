package leader

import (
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

// arrivals records when a message of each node last arrived. Its methods are safe for concurrent use.
type arrivals struct {
	clock base.Clock

	mu    sync.Mutex
	began time.Duration // boot clock, like the values of last
	last  map[id.Node]time.Duration
}

func newArrivals(clock base.Clock) *arrivals {
	return &arrivals{clock: clock, began: clock.Boot(), last: map[id.Node]time.Duration{}}
}

func (a *arrivals) record(from id.Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last[from] = a.clock.Boot()
}

func (a *arrivals) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.began = a.clock.Boot()
	clear(a.last)
}

// since returns the time since the last message of a node, or since the last reset.
func (a *arrivals) since(from id.Node) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.clock.Boot() - max(a.began, a.last[from])
}
