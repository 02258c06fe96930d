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

// The law "A majority makes progress" allows progressTime, and progressWrites times the slowest
// write of any disk. The first covers a stalled stream (5 s), a search for addresses (11 s) and
// raft's longest pause between two appends (10 s). The second covers the measuring of a slow disk,
// and several elections at its pace.
const (
	progressTime   = 30 * time.Second
	progressWrites = 100
)

// maxNeededWrite is the slowest write of a node that the law counts for a majority.
const maxNeededWrite = time.Second

// Probe is a command that had to be accepted, because a majority ran and could talk.
type Probe struct {
	Node        string        // through which it was proposed
	At          time.Duration // since when the majority could talk
	Took, Limit time.Duration // Took is never if it was not accepted
	Majority    string
	Faults      string // that stayed meanwhile
}

// checkProgress checks the law "A majority makes progress".
func checkProgress(h *History) (found []Finding) {
	for _, p := range h.Probes {
		if p.Took > p.Limit {
			found = append(found, Finding{By: "progress", What: fmt.Sprintf("%s run and can talk since %.3fs, but %s accepts no command within %v; faults that stay: %s",
				p.Majority, p.At.Seconds(), p.Node, p.Limit, p.Faults)})
		}
	}
	return found
}

// askProgress proposes a command through each fast voter that works, while the lasting faults
// stay. If they leave no majority, it first ends the oldest of them until there is one. It reports
// whether the law held.
func (w *testCluster) askProgress() bool {
	pause(w.lateUntil - w.rec.now())
	w.restartStopped()
	for !w.isMajority(w.working()) {
		if len(w.lasting) == 0 {
			return true // heal reports the nodes that do not run
		}
		w.endOldest()
	}
	working := w.working()
	w.introduce(working)
	probe := Probe{At: w.rec.now(), Limit: progressTime + progressWrites*w.slowestWrite, Majority: namesOf(working), Faults: w.describeLasting()}
	w.rec.note("%s must make progress", probe.Majority)
	voters := w.voters()
	fast := slices.DeleteFunc(working, func(h *hostNode) bool { return h.write > 0 || !slices.Contains(voters, h) })
	probes := w.probeAll(fast, probe)
	if !w.isMajority(w.working()) {
		return true // a change of members that was in flight has ended the majority
	}
	w.probes = append(w.probes, probes...)
	stalled := slices.ContainsFunc(probes, func(p Probe) bool { return p.Took > p.Limit })
	if stalled {
		w.noteRaftStates()
	}
	return !stalled
}

// probeAll returns a copy of p for each host, with the time that it took.
func (w *testCluster) probeAll(hosts []*hostNode, p Probe) []Probe {
	ctx, cancel := context.WithTimeout(context.Background(), p.Limit)
	defer cancel()
	probes := make([]Probe, len(hosts))
	var done atomic.Int64
	for i, h := range hosts {
		probes[i] = p
		probes[i].Node, probes[i].Took = h.Name, never
		w.background.Go(func() {
			if w.accepts(ctx, h) {
				probes[i].Took = w.rec.now() - p.At
			}
			done.Add(1)
		})
	}
	for done.Load() < int64(len(hosts)) {
		pause(50 * time.Millisecond)
		w.restartStopped()
	}
	return probes
}

// accepts proposes a command through the host until one is accepted or ctx ends.
func (w *testCluster) accepts(ctx context.Context, h *hostNode) bool {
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

// working returns the hosts that run, can be dialled, are not cut off and are fast enough to count for a majority.
// Lasting faults cut a host off from all others or from none, so these hosts can talk.
func (w *testCluster) working() []*hostNode {
	return slices.DeleteFunc(w.all(), func(h *hostNode) bool {
		return !h.Running() || h.busy || h.firewalled || w.isCutOff(h) || h.write > maxNeededWrite || w.hasLeft(h)
	})
}

// hasLeft reports whether the host was removed and raft cannot need its vote any more.
func (w *testCluster) hasLeft(h *hostNode) bool {
	return w.wasRemoved(h) && !slices.ContainsFunc(w.possibleConfigurations(), h.votesIn)
}

// possibleConfigurations returns the newest configuration that is known to be committed, and all
// later ones on any disk. An election may go by each of them.
func (w *testCluster) possibleConfigurations() [][]raft.Server {
	w.mu.Lock()
	committed := w.committed
	w.mu.Unlock()
	all := [][]raft.Server{committed.Servers}
	for _, h := range w.all() {
		for _, c := range h.Inspector().Configurations() {
			if c.Index > committed.Index {
				all = append(all, c.Servers)
			}
		}
	}
	return all
}

// isMajority reports whether the hosts are a majority in every possible configuration.
func (w *testCluster) isMajority(hosts []*hostNode) bool {
	for _, servers := range w.possibleConfigurations() {
		voters, present := 0, 0
		for _, s := range servers {
			if s.Suffrage == raft.Voter {
				voters++
			}
		}
		for _, h := range hosts {
			if h.votesIn(servers) {
				present++
			}
		}
		if present <= voters/2 {
			return false
		}
	}
	return true
}

// voters returns the voters of the committed configuration whose removal was not requested.
func (w *testCluster) voters() []*hostNode {
	all := w.all()
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(all, func(h *hostNode) bool { return h.removed || !h.votesIn(w.committed.Servers) })
}

// serverIn returns the host's entry in a configuration.
func (h *hostNode) serverIn(servers []raft.Server) (raft.Server, bool) {
	i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == raft.ServerID(h.ID) })
	if i < 0 {
		return raft.Server{}, false
	}
	return servers[i], true
}

func (h *hostNode) votesIn(servers []raft.Server) bool {
	s, ok := h.serverIn(servers)
	return ok && s.Suffrage == raft.Voter
}

func namesOf(hosts []*hostNode) string {
	var names []string
	for _, h := range hosts {
		names = append(names, h.Name)
	}
	return strings.Join(names, ", ")
}

// noteRaftStates adds the state of raft on each host to the history, to explain a stall.
func (w *testCluster) noteRaftStates() {
	for _, h := range w.idle() {
		r := h.Inspector().Raft
		leader, _ := r.LeaderWithID()
		w.rec.note("raft on %s: %v, leader %q, term %d, last index %d, applied index %d, %s",
			h.Name, r.State(), leader, r.CurrentTerm(), r.LastIndex(), r.AppliedIndex(), describeServers(r.GetConfiguration().Configuration().Servers))
	}
}
