package linear

import (
	"context"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// recoveryMax is the time within which every node must serve after all faults are repaired.
const recoveryMax = 60 * time.Second

// heal waits for the end of all faults and restarts the hosts that do not run. It reports whether
// all of them serve in time, and a voter leads.
func (w *testCluster) heal() bool {
	w.background.Wait()
	w.c.Net.HealAll()
	w.rec.note("all faults ended")
	for _, h := range w.all() {
		w.restart(h)
	}
	w.introduce(w.working())
	for _, h := range w.all() {
		if !w.await(recoveryMax, func() bool { w.restartStopped(); return w.wasRemoved(h) || (h.Running() && h.Serves()) }) {
			w.addProblem("%s/%d does not serve %v after all faults ended: running %v, %v; %+v", h.Name, h.process, recoveryMax, h.Running(), h.Err, h.Health())
			w.noteRaftStates()
			return false
		}
	}
	w.slowestWrite = 0
	return w.awaitVotingLeader()
}

// wasRemoved reports whether a node knows that the host was removed from the cluster.
func (w *testCluster) wasRemoved(h *hostNode) (gone bool) {
	w.mu.Lock()
	removed := h.removed
	w.mu.Unlock()
	if !removed {
		return false
	}
	for _, o := range w.all() {
		if o.Node.Node == nil {
			continue
		}
		o.View(func(s *fsm.State) {
			m, ok := s.Members().Member(h.ID)
			gone = gone || (ok && m.Role == member.Removed)
		})
	}
	return gone
}

func (w *testCluster) await(limit time.Duration, ok func() bool) bool {
	for began := time.Now(); time.Since(began) < limit; pause(20 * time.Millisecond) {
		if ok() {
			return true
		}
	}
	return false
}

// finish waits until no unknown operation can take effect any more and all leases and grace
// periods have ended. Then it reads everything through every node and compares the replicas.
func (w *testCluster) finish(h *History) {
	pause(2*ttl + grace + 5*time.Second)
	h.Settled, h.SettledAt = w.rec.order.Add(1), w.rec.now()
	w.rec.note("all activity ended")
	var rest []*hostNode
	for _, o := range w.all() {
		if !w.wasRemoved(o) {
			rest = append(rest, o)
		}
	}
	for _, o := range rest {
		w.read(-1, process{node: o.Node.Node, name: o.Name, number: o.process}, w.linearizable)
	}
	if !w.await(recoveryMax, func() bool { return same(rest) }) {
		w.addProblem("%v after all activity ended, the replicas have different states", recoveryMax)
	}
	for _, o := range rest {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		if err := o.Node.Node.Read(ctx); err != nil {
			w.addProblem("%s cannot read after all activity ended: %v", o.Name, err)
		}
		cancel()
		o.View(func(s *fsm.State) {
			if err := s.Invariants(); err != nil {
				w.addProblem("%s: %v", o.Name, err)
			}
			if left := s.Lease().Sessions(); len(left) > 0 {
				w.addProblem("%s: sessions remain after all clients left: %v", o.Name, left)
			}
			if left := s.Lease().Names(); len(left) > 0 {
				w.addProblem("%s: names remain after all grace periods ended: %+v", o.Name, left)
			}
		})
	}
	h.Incomplete = w.archives.finish(rest)
}

// same reports whether all replicas have applied the same entries and have the same state.
func same(all []*hostNode) bool {
	at, want := all[0].Digest()
	for _, h := range all[1:] {
		if i, d := h.Digest(); i != at || d != want {
			return false
		}
	}
	return true
}

// clock returns the newest cluster time that any process has applied. A restarted process is
// behind for a while.
func (w *testCluster) clock() id.Time {
	for _, h := range w.all() {
		if h.Running() {
			h.View(func(s *fsm.State) { w.noteTime(s.Time()) })
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.latestTime
}

func (w *testCluster) noteTime(now id.Time) {
	w.mu.Lock()
	w.latestTime = max(w.latestTime, now)
	w.mu.Unlock()
}

// leader returns the host that most running nodes consider the leader, or nil.
func (w *testCluster) leader() *hostNode {
	votes := map[string]int{}
	var best *hostNode
	for _, h := range w.all() {
		if h.Running() && h.Health().Standing != cluster.Starting {
			votes[h.Health().Leader]++
		}
	}
	for _, h := range w.all() {
		if n := votes[h.Name]; n > 0 && h.Running() && (best == nil || n > votes[best.Name]) {
			best = h
		}
	}
	return best
}
