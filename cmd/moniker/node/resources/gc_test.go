package resources

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func TestGCPercentFallsForLargeHeap(t *testing.T) {
	for mib, want := range map[uint64]int{0: 400, 64: 400, 128: 200, 256: 100, 320: 80, 4096: 50} {
		if got := targetGCPercent(mib << 20); got != want {
			t.Errorf("%d MiB: %d %%, want %d %%", mib, got, want)
		}
	}
}

func TestGCPercentTracksMemoryInUse(t *testing.T) {
	t.Setenv("GOGC", "")
	await := func(large bool) {
		t.Helper()
		pace := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for end := time.Now().Add(time.Minute); time.Now().Before(end); runtime.GC() {
			metrics.Read(pace)
			if (pace[0].Value.Uint64() == minGCPercent) == large {
				return
			}
		}
		t.Fatalf("the pace stays at %d %%", pace[0].Value.Uint64())
	}
	TuneGC()
	await(false)
	state := make([]byte, 2*gcHeadroomBytes)
	await(true)
	runtime.KeepAlive(state)
	await(false)
}

func TestOnlyIdleNodeReturnsMemoryToOS(t *testing.T) {
	before := activityCounters{collections: 7, messages: 3}
	for _, c := range []struct {
		heap heapStats
		now  activityCounters
		want bool
	}{
		{heapStats{used: 200 << 20, spare: 50 << 20}, before, true},
		{heapStats{used: 200 << 20, spare: 50 << 20}, activityCounters{collections: 8, messages: 3}, false},
		{heapStats{used: 200 << 20, spare: 50 << 20}, activityCounters{collections: 7, messages: 4}, true},
		{heapStats{used: 200 << 20, spare: 50 << 20}, activityCounters{collections: 7, messages: 100}, false},
		{heapStats{used: 200 << 20, spare: 30 << 20}, before, false},
		{heapStats{used: 4 << 20, spare: 4 << 20}, before, false},
	} {
		if got := c.heap.shouldTrim(before, c.now); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
