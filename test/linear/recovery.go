package linear

import (
	"context"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// recoveryTimeout is the time within which every node must serve after all faults are repaired.
const recoveryTimeout = 60 * time.Second

// heal waits for all faults to end and restarts the hosts that are down. It reports whether all hosts serve in time
// and the leader is a voter.
func (w *testCluster) heal() bool {
	w.background.Wait()
	w.c.Net.HealAll()
	w.rec.annotate("all faults ended")
	for _, h := range w.allHosts() {
		w.restart(h)
	}
	w.restartWithAddressHints(w.healthyHosts())
	for _, h := range w.allHosts() {
		if !w.await(recoveryTimeout, func() bool { w.restartExitedProcesses(); return w.wasRemoved(h) || (h.Running() && h.IsServing()) }) {
			w.addProblem("%s/%d does not serve %v after all faults ended: running %v, %v; %+v", h.Name, h.process, recoveryTimeout, h.Running(), h.Err, h.Health())
			w.recordRaftStates()
			return false
		}
	}
	w.slowestWrite = 0
	return w.awaitVotingLeader()
}

// wasRemoved reports whether any node has applied the host's removal from the cluster.
func (w *testCluster) wasRemoved(h *hostNode) (gone bool) {
	w.mu.Lock()
	removed := h.removed
	w.mu.Unlock()
	if !removed {
		return false
	}
	for _, o := range w.allHosts() {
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

// checkFinalState waits until no unknown operation can take effect any more and all leases and grace
// periods have ended. Then it reads everything through every node and compares the replicas.
func (w *testCluster) checkFinalState(h *History) {
	pause(2*ttl + grace + 5*time.Second)
	h.Quiesced, h.QuiescedAt = w.rec.seq.Add(1), w.rec.now()
	w.rec.annotate("all activity ended")
	var members []*hostNode
	for _, o := range w.allHosts() {
		if !w.wasRemoved(o) {
			members = append(members, o)
		}
	}
	for _, o := range members {
		w.recordRead(-1, process{node: o.Node.Node, name: o.Name, number: o.process}, w.readBarrier)
	}
	if !w.await(recoveryTimeout, func() bool { return haveSameState(members) }) {
		w.addProblem("%v after all activity ended, the replicas have different states", recoveryTimeout)
	}
	for _, o := range members {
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
			if left := s.Lease().Nicks(); len(left) > 0 {
				w.addProblem("%s: names remain after all grace periods ended: %+v", o.Name, left)
			}
		})
	}
	h.Incomplete = w.archives.awaitComplete(members)
}

// haveSameState reports whether all replicas have applied the same entries and have the same state.
func haveSameState(all []*hostNode) bool {
	at, want := all[0].Digest()
	for _, h := range all[1:] {
		if i, d := h.Digest(); i != at || d != want {
			return false
		}
	}
	return true
}

// latestClusterTime returns the newest cluster time that any process has applied. It remembers the maximum, because a
// restarted process lags for a while.
func (w *testCluster) latestClusterTime() id.Time {
	for _, h := range w.allHosts() {
		if h.Running() {
			h.View(func(s *fsm.State) { w.observeClusterTime(s.Time()) })
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.latestTime
}

func (w *testCluster) observeClusterTime(now id.Time) {
	w.mu.Lock()
	w.latestTime = max(w.latestTime, now)
	w.mu.Unlock()
}

// leader returns the host that most running nodes consider the leader, or nil.
func (w *testCluster) leader() *hostNode {
	votes := map[string]int{}
	var best *hostNode
	for _, h := range w.allHosts() {
		if h.Running() && h.Health().State != cluster.Starting {
			votes[h.Health().Leader]++
		}
	}
	for _, h := range w.allHosts() {
		if n := votes[h.Name]; n > 0 && h.Running() && (best == nil || n > votes[best.Name]) {
			best = h
		}
	}
	return best
}
