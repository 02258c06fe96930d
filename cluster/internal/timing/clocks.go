package timing

import (
	"slices"
	"time"

	"moniker/fsm/id"
)

// WrongClock is how far a wall clock may be from the others' before it counts as wrong.
const WrongClock = 2 * time.Second

// Clocks returns how far the wall clock of each node is ahead of the others'. Nodes that do
// not say their time are missing, and so is everything if no other node says it.
func (t *Timing) Clocks(self id.Node) map[id.Node]time.Duration {
	t.mu.Lock()
	ahead := map[id.Node]time.Duration{self: 0}
	for node, m := range t.nodes {
		if m.clock.have > 0 {
			ahead[node] = m.clock.typical()
		}
	}
	t.mu.Unlock()
	return clockErrors(ahead)
}

// clockErrors returns how far each clock is ahead of the median of the others. If two of the
// others are in the middle, the nearer one counts, so that one wrong clock among three does not
// make the right ones look wrong.
func clockErrors(ahead map[id.Node]time.Duration) map[id.Node]time.Duration {
	wrong := map[id.Node]time.Duration{}
	for node, at := range ahead {
		var others []time.Duration
		for other, at := range ahead {
			if other != node {
				others = append(others, at)
			}
		}
		if len(others) == 0 {
			continue
		}
		slices.Sort(others)
		low, high := at-others[(len(others)-1)/2], at-others[len(others)/2]
		if high.Abs() < low.Abs() {
			low = high
		}
		wrong[node] = low
	}
	return wrong
}
