package linear

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"moniker/transport/memnet"
)

const (
	largeMessage = 3 << 10         // bytes; more than a handshake, and less than a snapshot
	catchTime    = 3 * time.Second // how long a stall waits for a message
)

// stall catches a connection to the absent host, which returns for that. It waits for a large
// message there, such as the snapshot with which the host catches up. If no host is absent, it
// takes the next message to any. from is nil if it has caught none.
func (w *testCluster) stall(r *rand.Rand, halfway bool) (s *memnet.Stall, from, to *hostNode) {
	to, burst := w.absent, largeMessage
	if to == nil {
		to, burst = w.randomIdle(r), 1+r.IntN(300)
	}
	if to == nil {
		return nil, nil, nil
	}
	s = w.c.Net.Stall(to.Name, burst, halfway)
	w.endAbsence()
	select {
	case name := <-s.Caught():
		all := w.all()
		if i := slices.IndexFunc(all, func(h *hostNode) bool { return h.Name == name }); i >= 0 {
			return s, all[i], to
		}
	case <-time.After(catchTime):
	}
	s.Release()
	return nil, nil, nil
}

// delayConnection holds one connection back for longer than any time-out of a call, from the start
// of a message or from its middle. The other connections of its link flow.
func delayConnection(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	halfway := r.IntN(4) == 0
	s, from, to := w.stall(r, halfway)
	if from == nil {
		return "", nil
	}
	late := time.Duration(5500+r.IntN(3000)) * time.Millisecond
	w.lateUntil = max(w.lateUntil, w.rec.now()+late+3*sampleEvery) // so that samples show what it did
	from.heldUntil = max(from.heldUntil, w.rec.now()+late)
	w.background.Go(func() {
		pause(late)
		w.rec.note("the late connection from %s to %s flows", from.Name, to.Name)
		s.Release()
	})
	return fmt.Sprintf("a connection from %s to %s is %v late (halfway: %v)", from.Name, to.Name, late, halfway), nil
}

// freezeSender freezes a host in the middle of a message. Its connections stay open.
func freezeSender(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	s, from, to := w.stall(r, true)
	if from == nil {
		return "", nil
	}
	pause(2 * delay) // the first half arrives
	did, thaw := w.freeze(from, r)
	if did == "" {
		s.Release()
		return "", nil
	}
	return did + " in the middle of a message to " + to.Name, func() { s.Release(); thaw() }
}

// slowDisk makes each write of the leader or another host take 100 ms to 4 s, which is less than
// the watchdog allows. Most are fast enough to be needed for a majority.
func slowDisk(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomIdle(r)
	if h == nil || h.write > 0 {
		return "", nil
	}
	write := time.Duration(100+r.IntN(400)) * time.Millisecond * []time.Duration{1, 1, 2, 8}[r.IntN(4)]
	set := func(d time.Duration) {
		h.write, w.slowestWrite = d, max(w.slowestWrite, d)
		h.SlowDisk(d)
	}
	set(write)
	return fmt.Sprintf("the disk of %s takes %v for a write", h.Name, write), func() { set(0) }
}
