package leader

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"moniker/fsm/id"
)

func TestClusterTimeIsMonotonicAndNoFasterThanLocalClock(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		anchor := id.Time(rapid.Int64Range(0, 1<<40).Draw(t, "anchor"))
		mono := time.Duration(rapid.Int64Range(0, 1<<40).Draw(t, "mono"))
		c := clusterClock{anchor: anchor, last: mono}
		start, last := mono, anchor
		for range rapid.IntRange(1, 50).Draw(t, "turns") {
			step := time.Duration(rapid.Int64Range(-int64(time.Second), int64(time.Minute)).Draw(t, "step"))
			if rapid.Bool().Draw(t, "small") {
				step %= 10 * time.Millisecond
			}
			stalled := rapid.Bool().Draw(t, "stalled")
			mono += max(step, -time.Millisecond) // a monotonic clock should not go back, but must do no harm if it does
			now := c.advance(mono, stalled)
			added := time.Duration(now.Sub(last)) * time.Microsecond
			switch {
			case added < 0:
				t.Fatalf("time went back by %v", -added)
			case stalled && added > 0:
				t.Fatalf("a stalled turn added %v", added)
			case added > maxStep+time.Microsecond:
				t.Fatalf("one turn added %v", added)
			}
			last = now
		}
		if step := mono - start; step >= 0 && c.added > step+50*time.Millisecond {
			t.Fatalf("%v were earned in %v", c.added, step)
		}
	})
}

func TestClusterClockAccumulatesSubMicrosecondSteps(t *testing.T) {
	c := clusterClock{}
	for i := range 1000 {
		c.advance(time.Duration(i+1)*999*time.Nanosecond, false) // less than the unit of cluster time
	}
	if got, want := c.advance(999*time.Microsecond, false), id.Time(999); got != want {
		t.Errorf("a thousand short turns made %d, want %d", got, want)
	}
}

func TestClusterTimeDoesNotCatchUpAfterStall(t *testing.T) {
	var c clusterClock
	for s := range 5 {
		c.advance(time.Duration(s+1)*time.Second, true)
	}
	if got := c.advance(5100*time.Millisecond, false); got != 100_000 {
		t.Errorf("after a stall of 5 s and 100 ms more, cluster time is %d us, want 100,000", got)
	}
}
