package memlimit

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func TestLargeStateGetsNoMoreGarbageThanByDefault(t *testing.T) {
	for mib, want := range map[uint64]int{0: 400, 64: 400, 128: 200, 256: 100, 4096: 100} {
		if got := garbagePercent(mib << 20); got != want {
			t.Errorf("%d MiB: %d %%, want %d %%", mib, got, want)
		}
	}
}

func TestCollectorFollowsTheMemoryInUse(t *testing.T) {
	t.Setenv("GOGC", "")
	await := func(large bool) {
		t.Helper()
		pace := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for end := time.Now().Add(time.Minute); time.Now().Before(end); runtime.GC() {
			metrics.Read(pace)
			if (pace[0].Value.Uint64() == minGarbage) == large {
				return
			}
		}
		t.Fatalf("the pace stays at %d %%", pace[0].Value.Uint64())
	}
	PaceCollector()
	await(false)
	state := make([]byte, garbageBytes)
	await(true)
	runtime.KeepAlive(state)
	await(false)
}

func TestOnlyACalmNodeReturnsMemory(t *testing.T) {
	before := activity{collections: 7, messages: 3}
	for _, c := range []struct {
		heap heap
		now  activity
		want bool
	}{
		{heap{used: 200 << 20, spare: 50 << 20}, before, true},
		{heap{used: 200 << 20, spare: 50 << 20}, activity{collections: 8, messages: 3}, false},
		{heap{used: 200 << 20, spare: 50 << 20}, activity{collections: 7, messages: 4}, true},
		{heap{used: 200 << 20, spare: 50 << 20}, activity{collections: 7, messages: 100}, false},
		{heap{used: 200 << 20, spare: 30 << 20}, before, false},
		{heap{used: 4 << 20, spare: 4 << 20}, before, false},
	} {
		if got := c.heap.worthTrimming(before, c.now); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
