package session

import (
	"fmt"
	"runtime"
	"sync"
	"testing"

	"moniker/test/support/long"
)

// newCountingCrowd returns a crowd, and a function that posts messages and waits until all its terminals have them.
func newCountingCrowd(t testing.TB, users int) (crowd *terminalCrowd, deliver func(messages int)) {
	var left sync.WaitGroup
	crowd = newTerminalCrowd(t)
	for range users {
		crowd.add(left.Done)
	}
	return crowd, func(messages int) {
		left.Add(messages * users)
		crowd.post(messages)
		left.Wait()
	}
}

// BenchmarkFanOut measures the delivery of a message from the feed to each session's write, without SSH.
func BenchmarkFanOut(b *testing.B) {
	const users = 200
	crowd, deliver := newCountingCrowd(b, users)
	defer crowd.close()
	for _, lines := range []int{1, 10} {
		b.Run(fmt.Sprint("lines=", lines), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				deliver(lines)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*lines*users), "ns/delivery")
		})
	}
}

// A message allocates, but its deliveries must not, because a node collects garbage often. The test therefore compares
// a large room with a small one. One pointer for each delivery would fail it.
func TestDeliveryDoesNotAllocate(t *testing.T) {
	if long.Race {
		t.Skip("pools forget at random under the race detector")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // Each processor has pools of its own.
	const few, many, messages = 10, 210, 200
	bytesPerMessage := func(users int) float64 {
		crowd, deliver := newCountingCrowd(t, users)
		defer crowd.close()
		var before, after runtime.MemStats
		for range 2 { // The first pass fills the pools and caches.
			runtime.ReadMemStats(&before)
			for range messages {
				deliver(1)
			}
			runtime.ReadMemStats(&after)
		}
		return float64(after.TotalAlloc-before.TotalAlloc) / messages
	}
	perDelivery := (bytesPerMessage(many) - bytesPerMessage(few)) / (many - few)
	t.Logf("%.1f bytes for a delivery", perDelivery)
	if perDelivery > 2 {
		t.Error("a delivery allocates")
	}
}
