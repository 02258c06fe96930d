package slash

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"moniker/fsm"
)

// threadTime returns the CPU time of this thread, which does not depend on the load of the machine.
func threadTime(b *testing.B) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		b.Fatal(err)
	}
	return time.Duration(t.Nano())
}

// BenchmarkCrowd measures the CPU time of tab completion and commands, and the longest time for which they hold the
// state lock. The cluster has 100,000 lobby members, 5,000 sessions and 2,000 rooms.
func BenchmarkCrowd(b *testing.B) {
	const limit = float64(10 * time.Millisecond)
	w := newCrowdedCluster(b, 100_000, 5_000, 1_999)
	runtime.GC()
	measure := func(name string, f func(Call)) {
		b.Run(name, func(b *testing.B) {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			var longest time.Duration
			c := w.newCall("alice")
			c.View = func(f func(*fsm.State)) {
				began := threadTime(b)
				f(w.State)
				longest = max(longest, threadTime(b)-began)
			}
			began := threadTime(b)
			for b.Loop() {
				f(c)
			}
			b.ReportMetric(float64(threadTime(b)-began)/float64(b.N)/limit, "cpu-of-10-ms")
			b.ReportMetric(float64(longest)/limit, "lock-of-10-ms")
		})
	}
	for _, word := range []string{"zz", "p", "#zz"} {
		measure("Tab after "+word, func(c Call) { Complete("", word, c) })
	}
	for _, line := range []string{"names", "who", "rooms", "whois p7", "cluster", "mentions", "invite SHA256:zz", "kick nobdy", "raw nobdy"} {
		measure(line, func(c Call) { Parse("/" + line).Run(c) })
	}
}
