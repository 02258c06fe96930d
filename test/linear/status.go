package linear

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// These constants limit how long `status --strict` may keep passing while a voter accepts no commands. The limit is
// statusTimeout plus statusWrites times the highest write latency of any disk. For comparison, the command reports a
// node as lagging after 10 s.
const (
	statusTimeout = 15 * time.Second
	statusWrites  = 20
)

// FailureMissedByStatus records a failure that `status --strict` overlooked. The command succeeded both before and
// after a voter failed to accept a test command.
type FailureMissedByStatus struct {
	PassingNodes string // the nodes on which `status --strict` passed
	Probe        Probe
}

// checkStatus checks that `status --strict` passes only if every voter accepts a command.
func checkStatus(h *History) (found []Finding) {
	for _, s := range h.StatusMisses {
		found = append(found, Finding{Checker: "status", Message: fmt.Sprintf("status --strict passes on %s at %.3fs and %v later, but the voter %s accepts no command meanwhile; faults that stay: %s",
			s.PassingNodes, s.Probe.At.Seconds(), s.Probe.Limit, s.Probe.Node, s.Probe.Faults)})
	}
	return found
}

// probeStrictStatus tests whether `status --strict` is accurate while faults are active. If the status check passes
// on any host, probeStrictStatus proposes a command through every voter. It records a FailureMissedByStatus if a
// proposal fails and the status check still passes.
func (w *testCluster) probeStrictStatus() {
	passing := w.hostsPassingStrictStatus(w.availableHosts())
	if len(passing) == 0 {
		return
	}
	voters := w.voters()
	probe := Probe{At: w.rec.now(), Limit: statusTimeout + statusWrites*w.slowestWrite, Faults: w.describePersistentFaults()}
	for i, p := range w.probeAll(voters, probe) {
		if p.Took <= p.Limit || !slices.Contains(w.voters(), voters[i]) {
			continue
		}
		passing = w.hostsPassingStrictStatus(passing)
		if len(passing) > 0 {
			w.statusMisses = append(w.statusMisses, FailureMissedByStatus{formatHostNames(passing), p})
		}
	}
}

// hostsPassingStrictStatus returns the hosts on which `status --strict` would exit with 0.
func (w *testCluster) hostsPassingStrictStatus(hosts []*hostNode) (passing []*hostNode) {
	passes := make([]bool, len(hosts))
	var asking sync.WaitGroup
	for i, h := range hosts {
		asking.Go(func() {
			s := h.Status(context.Background())
			passes[i] = s.Quorum && (len(s.Degraded()) == 0 || w.lenientStatus)
		})
	}
	asking.Wait()
	for i, h := range hosts {
		if passes[i] {
			passing = append(passing, h)
		}
	}
	return passing
}
