package verdict

import (
	"testing"
	"time"

	"moniker/test/chaos/record"
)

// TestSlowCommitsDuringFaultExtendExpiryDeadlines checks that the checker extends deadlines when commits are slow
// during a fault. Slow posts outside a fault must not extend deadlines.
func TestSlowCommitsDuringFaultExtendExpiryDeadlines(t *testing.T) {
	post := func(call, ret float64) record.Op {
		return record.Op{Kind: record.Post, Outcome: record.OK, Call: secs(call), Return: secs(ret)}
	}
	run := &record.Run{
		Took:   secs(100),
		Ops:    []record.Op{post(12, 14), post(10, 13), post(16, 16.5), post(50, 53)},
		Faults: []record.Fault{{Kind: "disk-slow", Node: []string{"n2"}, From: secs(9), To: secs(20)}},
	}
	c := newClusterClock(run)
	for _, w := range []struct{ from, need, want float64 }{
		{0, 5, 5}, {8, 5, 17}, {13, 2, 16}, {15, 2, 17}, {49, 5, 54},
	} {
		if got := c.latestExpiry(secs(w.from), secs(w.need)); got != secs(w.want) {
			t.Errorf("%v s of cluster time after %v s are over at %v, want %v s", w.need, w.from, got.Round(time.Millisecond), w.want)
		}
	}
}
