package linear

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// maxUsualWrite is the slowest write of a disk without a fault.
const maxUsualWrite = 30 * time.Millisecond

// setLatency sets the latency that a link has outside its spikes.
func (w *testCluster) setLatency(x oneWayLink, d time.Duration) {
	w.mu.Lock()
	w.latencies[x] = d
	w.mu.Unlock()
	w.c.Net.SetLatency(x.from, x.to, d)
}

// setSpike adds to the latency of links, until the next call.
func (w *testCluster) setSpike(links []oneWayLink, spike time.Duration) {
	for _, x := range links {
		w.mu.Lock()
		usual := cmp.Or(w.latencies[x], delay)
		w.mu.Unlock()
		w.c.Net.SetLatency(x.from, x.to, usual+spike)
	}
}

// drawSpeeds gives each host a distance and a disk of ordinary speed until resetSpeeds, so that elections take
// long enough for faults to meet them.
func drawSpeeds(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.setSpeeds(func(*hostNode) (distance, write time.Duration) {
		return millis(oneOf(r, 1, 5, 15, 30)), oneOf(r, millis(1), millis(10), maxUsualWrite)
	}), nil
}

// moveOneAway puts one follower at another site until resetSpeeds, so that it learns everything last. It
// prefers the follower with the lowest id, which is the first choice of a failover.
func moveOneAway(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	followers := w.inState(raft.Follower)
	if len(followers) == 0 {
		return "", nil
	}
	far := slices.MinFunc(followers, func(a, b *hostNode) int { return cmp.Compare(a.ID, b.ID) })
	if r.IntN(4) == 0 {
		far = oneOf(r, followers...)
	}
	return w.setSpeeds(func(h *hostNode) (distance, write time.Duration) {
		if h == far {
			return millis(8 + r.IntN(16)), millis(2)
		}
		return delay / 4, millis(2)
	}), nil
}

// setSpeeds sets and describes the speeds of all hosts. A link has the larger distance of its ends as latency.
func (w *testCluster) setSpeeds(of func(*hostNode) (distance, write time.Duration)) string {
	distances := map[string]time.Duration{}
	var did []string
	for _, h := range w.all() {
		distance, write := of(h)
		h.SlowDisk(write)
		distances[h.Name] = distance
		did = append(did, fmt.Sprintf("%s is %v away and writes in %v", h.Name, distance, write))
	}
	for _, h := range w.all() {
		for _, x := range w.linksFrom(h) {
			w.setLatency(x, max(distances[x.from], distances[x.to]))
		}
	}
	return strings.Join(did, ", ")
}

func (w *testCluster) resetSpeeds() {
	for _, h := range w.all() {
		h.SlowDisk(0)
		for _, x := range w.linksFrom(h) {
			w.setLatency(x, delay)
		}
	}
}

// unevenDisks makes some writes of all hosts slow. The hosts still count for a majority. If such faults
// overlap, the newest one holds until all have ended.
func unevenDisks(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	oneIn := oneOf(r, 5, 10, 20)
	tail := oneOf(r, millis(400), millis(600), maxNeededWrite-maxUsualWrite)
	set := func(oneIn int) {
		for _, h := range w.all() {
			h.UnevenDisk(oneIn, tail)
		}
	}
	set(oneIn)
	w.slowestWrite = max(w.slowestWrite, tail)
	return fmt.Sprintf("one write in %d takes %v longer", oneIn, tail), w.hold("uneven disks", func() { set(0) })
}

// unevenLinks delays what a host sends and receives now and then, as lost packets do.
func unevenLinks(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.likelyLeader(r)
	if h == nil {
		return "", nil
	}
	const period = 50 * time.Millisecond
	links := append(w.linksFrom(h), w.linksTo(h)...)
	tail := millis(200 + r.IntN(800))
	stop := w.repeat(period, func() {
		var late []oneWayLink
		for _, x := range links {
			if r.IntN(8) == 0 {
				late = append(late, x)
			}
		}
		w.setSpike(late, tail)
		pause(period)
		w.setSpike(late, 0)
	})
	return fmt.Sprintf("the links of %s take %v longer now and then", h.Name, tail), stop
}
