package linear

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
)

// The time limit of the invariant "A majority makes progress" is progressTimeout plus progressWrites times the
// highest write latency of any disk. progressTimeout covers a stalled stream (5 s), address discovery (11 s) and
// Raft's longest backoff between appends (10 s). progressWrites covers the detection of a slow disk and several
// elections at that disk's speed.
const (
	progressTimeout = 30 * time.Second
	progressWrites  = 100
)

// maxQuorumWriteLatency is the highest disk write latency at which a node still counts towards a majority.
const maxQuorumWriteLatency = time.Second

// Probe records a test command that was proposed while a majority was running and connected. The cluster must accept
// such a command within a time limit.
type Probe struct {
	Node        string        // node through which the command was proposed
	At          time.Duration // time since which the majority was connected
	Took, Limit time.Duration // latency of the command and its time limit; the latency is math.MaxInt64 if the command was not accepted
	Majority    string
	Faults      string // persistent faults that were active during the probe
}

// checkProgress checks the invariant "A majority makes progress".
func checkProgress(h *History) (found []Finding) {
	for _, p := range h.Probes {
		if p.Took > p.Limit {
			found = append(found, Finding{Checker: "progress", Message: fmt.Sprintf("%s run and can talk since %.3fs, but %s accepts no command within %v; faults that stay: %s",
				p.Majority, p.At.Seconds(), p.Node, p.Limit, p.Faults)})
		}
	}
	return found
}

// probeProgress reports whether the cluster accepts commands while the persistent faults are active. It proposes a
// command through each healthy voter that has a fast disk. If no majority is healthy, probeProgress first ends
// faults, oldest first, until a healthy majority exists.
func (w *testCluster) probeProgress() bool {
	pause(w.delayedUntil - w.rec.now())
	w.restartExitedProcesses()
	for !w.isMajority(w.healthyHosts()) {
		if len(w.persistent) == 0 {
			return true // testCluster.heal will report the nodes that are not running
		}
		w.endOldestFault()
	}
	healthy := w.healthyHosts()
	w.restartWithAddressHints(healthy)
	probe := Probe{At: w.rec.now(), Limit: progressTimeout + progressWrites*w.slowestWrite, Majority: formatHostNames(healthy), Faults: w.describePersistentFaults()}
	w.rec.annotate("%s must make progress", probe.Majority)
	voters := w.voters()
	fast := slices.DeleteFunc(healthy, func(h *hostNode) bool { return h.writeLatency > 0 || !slices.Contains(voters, h) })
	probes := w.probeAll(fast, probe)
	if !w.isMajority(w.healthyHosts()) {
		return true // an in-flight membership change has left the healthy hosts without a majority
	}
	w.probes = append(w.probes, probes...)
	stalled := slices.ContainsFunc(probes, func(p Probe) bool { return p.Took > p.Limit })
	if stalled {
		w.recordRaftStates()
	}
	return !stalled
}

// probeAll proposes a command through all hosts concurrently. It returns a copy of p for each host, with the node
// name and the latency filled in.
func (w *testCluster) probeAll(hosts []*hostNode, p Probe) []Probe {
	ctx, cancel := context.WithTimeout(context.Background(), p.Limit)
	defer cancel()
	probes := make([]Probe, len(hosts))
	var done atomic.Int64
	for i, h := range hosts {
		probes[i] = p
		probes[i].Node, probes[i].Took = h.Name, never
		w.background.Go(func() {
			if w.proposeUntilAccepted(ctx, h) {
				probes[i].Took = w.rec.now() - p.At
			}
			done.Add(1)
		})
	}
	for done.Load() < int64(len(hosts)) {
		pause(50 * time.Millisecond)
		w.restartExitedProcesses()
	}
	return probes
}

// proposeUntilAccepted retries a command through the host and reports whether it was accepted before ctx was done.
func (w *testCluster) proposeUntilAccepted(ctx context.Context, h *hostNode) bool {
	for ; ctx.Err() == nil; pause(50 * time.Millisecond) {
		w.mu.Lock()
		node := h.node
		w.mu.Unlock()
		if node == nil {
			continue
		}
		if a, err := node.Propose(ctx, fsm.SetMotd{Text: "progress"}); err == nil && a.Code == fsm.OK {
			return true
		}
	}
	return false
}

// healthyHosts returns the hosts that are running, can be dialled, are not isolated and are fast enough to count
// towards a majority. These hosts can all reach each other, because persistent faults create no partial partitions.
func (w *testCluster) healthyHosts() []*hostNode {
	return slices.DeleteFunc(w.allHosts(), func(h *hostNode) bool {
		return !h.Running() || h.stopping || h.firewalled || w.isIsolated(h) || h.writeLatency > maxQuorumWriteLatency || w.isFullyRemoved(h)
	})
}

// isFullyRemoved reports whether the host was removed and raft cannot need its vote any more.
func (w *testCluster) isFullyRemoved(h *hostNode) bool {
	return w.wasRemoved(h) && !slices.ContainsFunc(w.possibleConfigurations(), h.isVoter)
}

// possibleConfigurations returns the newest configuration that is known to be committed, and all later configurations
// on any disk. An election may use any of them.
func (w *testCluster) possibleConfigurations() [][]raft.Server {
	w.mu.Lock()
	committed := w.committed
	w.mu.Unlock()
	all := [][]raft.Server{committed.Servers}
	for _, h := range w.allHosts() {
		for _, c := range h.Inspector().Configurations() {
			if c.Index > committed.Index {
				all = append(all, c.Servers)
			}
		}
	}
	return all
}

// isMajority reports whether the hosts form a majority of the voters in every Raft configuration that an election
// could currently use.
func (w *testCluster) isMajority(hosts []*hostNode) bool {
	for _, servers := range w.possibleConfigurations() {
		voters, present := 0, 0
		for _, s := range servers {
			if s.Suffrage == raft.Voter {
				voters++
			}
		}
		for _, h := range hosts {
			if h.isVoter(servers) {
				present++
			}
		}
		if present <= voters/2 {
			return false
		}
	}
	return true
}

// voters returns the voters in the committed Raft configuration, except for hosts that are being removed.
func (w *testCluster) voters() []*hostNode {
	all := w.allHosts()
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(all, func(h *hostNode) bool { return h.removed || !h.isVoter(w.committed.Servers) })
}

// findServer returns the host's entry in a configuration.
func (h *hostNode) findServer(servers []raft.Server) (raft.Server, bool) {
	i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == raft.ServerID(h.ID) })
	if i < 0 {
		return raft.Server{}, false
	}
	return servers[i], true
}

func (h *hostNode) isVoter(servers []raft.Server) bool {
	s, ok := h.findServer(servers)
	return ok && s.Suffrage == raft.Voter
}

func formatHostNames(hosts []*hostNode) string {
	var names []string
	for _, h := range hosts {
		names = append(names, h.Name)
	}
	return strings.Join(names, ", ")
}

// recordRaftStates adds the state of raft on each host to the history, to explain a stall.
func (w *testCluster) recordRaftStates() {
	for _, h := range w.availableHosts() {
		r := h.Inspector().Raft
		leader, _ := r.LeaderWithID()
		w.rec.annotate("raft on %s: %v, leader %q, term %d, last index %d, applied index %d, %s",
			h.Name, r.State(), leader, r.CurrentTerm(), r.LastIndex(), r.AppliedIndex(), describeServers(r.GetConfiguration().Configuration().Servers))
	}
}
