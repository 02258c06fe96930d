package linear

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"moniker/transport/memnet"
)

const (
	largeMessageSize  = 3 << 10         // size in bytes that is larger than a handshake and smaller than a snapshot
	stallMatchTimeout = 3 * time.Second // how long stallConnection waits for a matching message
)

// stallConnection stalls one connection and returns the hosts at its ends, which are nil if no connection was
// stalled. If takeVoterOffline has taken a voter offline, stallConnection brings the voter back and stalls the first
// large message to that voter, such as a snapshot. Otherwise it stalls the next message to a random host.
func (w *testCluster) stallConnection(r *rand.Rand, halfway bool) (s *memnet.Stall, from, to *hostNode) {
	to, burst := w.absentVoter, largeMessageSize
	if to == nil {
		to, burst = w.randomAvailableHost(r), 1+r.IntN(300)
	}
	if to == nil {
		return nil, nil, nil
	}
	s = w.c.Net.Stall(to.Name, burst, halfway)
	w.bringVoterOnline()
	select {
	case name := <-s.Caught():
		all := w.allHosts()
		if i := slices.IndexFunc(all, func(h *hostNode) bool { return h.Name == name }); i >= 0 {
			return s, all[i], to
		}
	case <-time.After(stallMatchTimeout):
	}
	s.Release()
	return nil, nil, nil
}

// delayConnection stalls one connection, at the start or in the middle of a message, for longer than any RPC timeout.
// Other connections on the same link are unaffected.
func delayConnection(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	halfway := r.IntN(4) == 0
	s, from, to := w.stallConnection(r, halfway)
	if from == nil {
		return "", nil
	}
	duration := time.Duration(5500+r.IntN(3000)) * time.Millisecond
	w.delayedUntil = max(w.delayedUntil, w.rec.now()+duration+3*sampleInterval) // leave time for samples to capture the effect
	from.stalledUntil = max(from.stalledUntil, w.rec.now()+duration)
	w.background.Go(func() {
		pause(duration)
		w.rec.annotate("the late connection from %s to %s flows", from.Name, to.Name)
		s.Release()
	})
	return fmt.Sprintf("a connection from %s to %s is %v late (halfway: %v)", from.Name, to.Name, duration, halfway), nil
}

// freezeSender freezes a host in the middle of a message. Its connections stay open.
func freezeSender(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	s, from, to := w.stallConnection(r, true)
	if from == nil {
		return "", nil
	}
	pause(2 * baseLatency) // let the first half of the message arrive
	desc, thaw := w.freeze(from, r)
	if desc == "" {
		s.Release()
		return "", nil
	}
	return desc + " in the middle of a message to " + to.Name, func() { s.Release(); thaw() }
}

// slowDownDisk makes each disk write of a random host take 100 ms to 4 s. In most cases the host remains fast enough
// to count towards a majority.
func slowDownDisk(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomAvailableHost(r)
	if h == nil || h.writeLatency > 0 {
		return "", nil
	}
	write := time.Duration(100+r.IntN(400)) * time.Millisecond * []time.Duration{1, 1, 2, 8}[r.IntN(4)]
	set := func(d time.Duration) {
		h.writeLatency, w.slowestWrite = d, max(w.slowestWrite, d)
		h.SetDiskLatency(d)
	}
	set(write)
	return fmt.Sprintf("the disk of %s takes %v for a write", h.Name, write), func() { set(0) }
}
