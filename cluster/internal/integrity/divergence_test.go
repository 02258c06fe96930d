package integrity

import (
	"testing"

	"moniker/fsm/id"
)

func TestMajorityHashNeedsQuorumOfAtLeastTwo(t *testing.T) {
	for _, c := range []struct {
		name   string
		hashes map[id.Node]uint64
		voters int
		want   uint64 // 0 if no hash has a majority
	}{
		{"one voter proves nothing", map[id.Node]uint64{"a": 7}, 1, 0},
		{"two that agree", map[id.Node]uint64{"a": 7, "b": 7}, 2, 7},
		{"two that differ", map[id.Node]uint64{"a": 7, "b": 8}, 2, 0},
		{"two of three", map[id.Node]uint64{"a": 7, "b": 8, "c": 8}, 3, 8},
		{"one of three is down, the others differ", map[id.Node]uint64{"a": 7, "b": 8}, 3, 0},
		{"one of three is down, the others agree", map[id.Node]uint64{"a": 7, "b": 7}, 3, 7},
		{"all three differ", map[id.Node]uint64{"a": 7, "b": 8, "c": 9}, 3, 0},
		{"two of five against one", map[id.Node]uint64{"a": 7, "b": 7, "c": 8}, 5, 0},
		{"two of four", map[id.Node]uint64{"a": 7, "b": 7, "c": 8, "d": 8}, 4, 0},
	} {
		if got, ok := majorityHash(c.hashes, c.voters); got != c.want || ok != (c.want != 0) {
			t.Errorf("%s: %d, %v", c.name, got, ok)
		}
	}
}
