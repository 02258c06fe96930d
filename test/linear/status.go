package linear

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// The status has statusTime, and statusWrites times the slowest write of any disk, to notice a voter that
// accepts no command. It calls a node behind after 10 s.
const (
	statusTime   = 15 * time.Second
	statusWrites = 20
)

// FalseStatus records that `status --strict` passed both before and after a voter failed a probe.
type FalseStatus struct {
	Asked string // the nodes on which it passed
	Probe Probe
}

// checkStatus checks that `status --strict` passes only if every voter accepts a command.
func checkStatus(h *History) (found []Finding) {
	for _, s := range h.FalseStatuses {
		found = append(found, Finding{By: "status", What: fmt.Sprintf("status --strict passes on %s at %.3fs and %v later, but the voter %s accepts no command meanwhile; faults that stay: %s",
			s.Asked, s.Probe.At.Seconds(), s.Probe.Limit, s.Probe.Node, s.Probe.Faults)})
	}
	return found
}

// askStatus probes every voter if `status --strict` passes on any host, while the lasting faults stay.
func (w *testCluster) askStatus() {
	passing := w.passStrictStatus(w.idle())
	if len(passing) == 0 {
		return
	}
	voters := w.voters()
	probe := Probe{At: w.rec.now(), Limit: statusTime + statusWrites*w.slowestWrite, Faults: w.describeLasting()}
	for i, p := range w.probeAll(voters, probe) {
		if p.Took <= p.Limit || !slices.Contains(w.voters(), voters[i]) {
			continue
		}
		passing = w.passStrictStatus(passing)
		if len(passing) > 0 {
			w.falseStatuses = append(w.falseStatuses, FalseStatus{namesOf(passing), p})
		}
	}
}

// passStrictStatus returns the hosts on which `status --strict` would exit with 0.
func (w *testCluster) passStrictStatus(hosts []*hostNode) (passing []*hostNode) {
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
