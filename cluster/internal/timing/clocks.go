package timing

import (
	"slices"
	"time"

	"moniker/fsm/id"
)

// ClockSkewThreshold is how far a wall clock may be from the others' before it counts as wrong.
const ClockSkewThreshold = 2 * time.Second

// ClockOffsets returns how far each node's wall clock is ahead of the other nodes' clocks. Nodes that have not been
// measured are omitted. The result is empty if no other node has been measured.
func (t *Timing) ClockOffsets(self id.Node) map[id.Node]time.Duration {
	t.mu.Lock()
	ahead := map[id.Node]time.Duration{self: 0}
	for node, m := range t.nodes {
		ahead[node] = m.clockOffset.median()
	}
	t.mu.Unlock()
	return offsetsFromMedian(ahead)
}

// offsetsFromMedian returns how far each clock is ahead of the median of the other clocks. If the other clocks have
// two middle values, the value nearer to the clock in question serves as the median. This keeps one wrong clock among
// three from making the two correct clocks look wrong.
func offsetsFromMedian(ahead map[id.Node]time.Duration) map[id.Node]time.Duration {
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
