package leader

import (
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

// arrivalTimes records when the last message from each node arrived. Its methods are safe for concurrent use.
type arrivalTimes struct {
	clock base.Clock

	mu      sync.Mutex
	resetAt time.Duration // time of the last reset; all times are on the boot clock
	last    map[id.Node]time.Duration
}

func newArrivalTimes(clock base.Clock) *arrivalTimes {
	return &arrivalTimes{clock: clock, resetAt: clock.Boot(), last: map[id.Node]time.Duration{}}
}

func (a *arrivalTimes) record(from id.Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last[from] = a.clock.Boot()
}

func (a *arrivalTimes) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.resetAt = a.clock.Boot()
	clear(a.last)
}

// timeSinceLast returns the time since the node's last message, or since the last reset if no message has arrived.
func (a *arrivalTimes) timeSinceLast(from id.Node) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.clock.Boot() - max(a.resetAt, a.last[from])
}
