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

// maxNormalWriteLatency is the highest write latency of a healthy disk.
const maxNormalWriteLatency = 30 * time.Millisecond

// setLatency sets the normal latency of a link, to which spikes are added.
func (w *testCluster) setLatency(x oneWayLink, d time.Duration) {
	w.mu.Lock()
	w.latencies[x] = d
	w.mu.Unlock()
	w.c.Net.SetLatency(x.from, x.to, d)
}

// setLatencySpike adds spike to the normal latency of the links, replacing any previous spike.
func (w *testCluster) setLatencySpike(links []oneWayLink, spike time.Duration) {
	for _, x := range links {
		w.mu.Lock()
		usual := cmp.Or(w.latencies[x], baseLatency)
		w.mu.Unlock()
		w.c.Net.SetLatency(x.from, x.to, usual+spike)
	}
}

// randomizeSpeeds gives each host a random but realistic network and disk latency until resetSpeeds is called, so
// that elections last long enough for faults to hit them.
func randomizeSpeeds(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.setSpeeds(func(*hostNode) (distance, write time.Duration) {
		return millis(oneOf(r, 1, 5, 15, 30)), oneOf(r, millis(1), millis(10), maxNormalWriteLatency)
	}), nil
}

// raiseFollowerLatency raises one follower's network latency until resetSpeeds is called, so that the follower receives
// every message last. It prefers the follower with the lowest ID, which is the first choice in a failover.
func raiseFollowerLatency(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	followers := w.hostsInState(raft.Follower)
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
		return baseLatency / 4, millis(2)
	}), nil
}

// setSpeeds sets the network latency and disk latency of every host, and returns a description of the settings. Each
// link gets the higher of its two hosts' network latencies.
func (w *testCluster) setSpeeds(speedsOf func(*hostNode) (distance, write time.Duration)) string {
	distances := map[string]time.Duration{}
	var descs []string
	for _, h := range w.allHosts() {
		distance, write := speedsOf(h)
		h.SetDiskLatency(write)
		distances[h.Name] = distance
		descs = append(descs, fmt.Sprintf("%s is %v away and writes in %v", h.Name, distance, write))
	}
	for _, h := range w.allHosts() {
		for _, x := range w.linksFrom(h) {
			w.setLatency(x, max(distances[x.from], distances[x.to]))
		}
	}
	return strings.Join(descs, ", ")
}

func (w *testCluster) resetSpeeds() {
	for _, h := range w.allHosts() {
		h.SetDiskLatency(0)
		for _, x := range w.linksFrom(h) {
			w.setLatency(x, baseLatency)
		}
	}
}

// addDiskJitter slows down a fraction of the disk writes on all hosts. The hosts still count towards a majority. If
// several of these faults overlap, the settings of the newest apply until all have ended.
func addDiskJitter(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	oneIn := oneOf(r, 5, 10, 20)
	tail := oneOf(r, millis(400), millis(600), maxQuorumWriteLatency-maxNormalWriteLatency)
	set := func(oneIn int) {
		for _, h := range w.allHosts() {
			h.SetDiskJitter(oneIn, tail)
		}
	}
	set(oneIn)
	w.slowestWrite = max(w.slowestWrite, tail)
	return fmt.Sprintf("one write in %d takes %v longer", oneIn, tail), w.refCountFault("uneven disks", func() { set(0) })
}

// addLinkJitter occasionally delays a host's traffic in both directions, to simulate packet loss.
func addLinkJitter(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.leaderOrRandomHost(r)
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
		w.setLatencySpike(late, tail)
		pause(period)
		w.setLatencySpike(late, 0)
	})
	return fmt.Sprintf("the links of %s take %v longer now and then", h.Name, tail), stop
}
