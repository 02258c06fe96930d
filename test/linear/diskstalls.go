package linear

import (
	"math/rand/v2"
	"slices"
	"time"
)

// maxWaitForStalledLeader is how long the users of other nodes may wait when the leader's disk stalls.
const maxWaitForStalledLeader = 3 * time.Second

// maxWaitForRepeatedStall replaces that limit for a leader that has stalled before, which falls silent only after 5 s.
const maxWaitForRepeatedStall = 6500 * time.Millisecond

// runLeaderStalls stalls the disk of the current leader once for each duration, while no other fault is active. The
// other nodes must accept commands in time, and no process may end.
func (w *testCluster) runLeaderStalls(stalls []time.Duration) bool {
	w.throttled.Store(true)
	defer w.throttled.Store(false)
	stalled := map[*hostNode]bool{}
	for _, stall := range stalls {
		leader := w.leader()
		limit := maxWaitForStalledLeader
		if stalled[leader] {
			limit = maxWaitForRepeatedStall
		}
		stalled[leader] = true
		desc, release := w.injectFault(Step{Fault: "hang leader"})
		others := slices.DeleteFunc(w.allHosts(), func(h *hostNode) bool { return h == leader })
		probe := Probe{At: w.rec.now(), Limit: limit, Majority: formatHostNames(others), Faults: desc}
		w.probes = append(w.probes, w.probeAll(others, probe)...)
		pause(probe.At + stall - w.rec.now())
		release()
		if !w.await(recoveryTimeout, func() bool { return leader.Running() && leader.IsServing() }) {
			w.addProblem("%s does not serve after a stall of %v", leader.Name, stall)
			return false
		}
	}
	return true
}

// hangAllDisks blocks the disk writes of all hosts, as a stall of shared storage does.
func hangAllDisks(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	var releases []func()
	for _, h := range w.availableHosts() {
		releases = append(releases, h.HangDisk())
	}
	return "all disks hang", func() {
		for _, release := range releases {
			release()
		}
	}
}
