package linear

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/test/sim"
)

// sampleInterval is how often the configuration of each process is recorded.
const sampleInterval = 500 * time.Millisecond

// RaftSample holds the Raft configuration and indexes of one process at one point in time.
type RaftSample struct {
	Node    string
	Process int
	At      time.Duration
	Applied uint64                    // the state machine's applied index; entries up to it are committed
	Used    []raft.Server             // the configuration that Raft is using
	Stored  []sim.StoredConfiguration // configurations in the snapshot and log, oldest first; never empty

	RaftApplied, RaftLast uint64 // raft's applied index and last index
}

func (s RaftSample) newestConfiguration() sim.StoredConfiguration { return s.Stored[len(s.Stored)-1] }

// committedConfigurations returns the stored configurations that are known to be committed, with their index ranges
// capped at the applied index.
func (s RaftSample) committedConfigurations() (all []sim.StoredConfiguration) {
	for _, c := range s.Stored {
		c.Through = min(c.Through, s.Applied)
		if c.Index <= c.Through {
			all = append(all, c)
		}
	}
	return all
}

// recordConfigurations periodically records the Raft configuration of a process until the process exits. It takes no
// sample during a slow disk write. After storing a snapshot, Raft performs more writes before it adopts the
// snapshot's configuration, so such a sample could show a false mismatch.
func (w *testCluster) recordConfigurations(proc process, in sim.Inspector) {
	for {
		select {
		case <-proc.ended:
			return
		case <-time.After(sampleInterval):
		}
		s := RaftSample{Node: proc.name, Process: proc.number, At: w.rec.now(), Applied: appliedIndex(proc.node)}
		s.Stored, s.Used = in.Configurations(), in.Raft.GetConfiguration().Configuration().Servers
		s.RaftApplied = in.Raft.AppliedIndex()
		s.RaftLast = in.Raft.LastIndex()
		if len(s.Stored) == 0 || in.IsWriting() || in.IsStopped() {
			continue
		}
		w.mu.Lock()
		w.samples = append(w.samples, s)
		for _, c := range s.committedConfigurations() {
			if c.Index > w.committed.Index {
				w.committed = c
			}
		}
		w.mu.Unlock()
	}
}

func appliedIndex(n *cluster.Node) (index uint64) {
	n.View(func(s *fsm.State) { index = uint64(s.Applied()) })
	return index
}

// checkConfigurations checks the invariant "One configuration".
func checkConfigurations(h *History) []Finding {
	return append(checkNewestConfigurationUsed(h.Samples), checkConfigurationsAgree(h.Samples)...)
}

// checkNewestConfigurationUsed reports the first process on which Raft does not use the newest stored configuration.
// Samples are not atomic, so a mismatch is reported only if two consecutive samples show it.
func checkNewestConfigurationUsed(samples []RaftSample) []Finding {
	previous := map[string]RaftSample{}
	for _, s := range samples {
		p, want := previous[s.Node], s.newestConfiguration()
		previous[s.Node] = s
		if p.Process == s.Process && p.newestConfiguration().Index == want.Index && slices.Equal(p.Used, s.Used) && !slices.Equal(s.Used, want.Servers) {
			return []Finding{{Checker: "configuration", Message: fmt.Sprintf("at %.3fs raft on %s/%d uses %s, but entry %d of its data has %s",
				p.At.Seconds(), s.Node, s.Process, describeServers(s.Used), want.Index, describeServers(want.Servers))}}
		}
	}
	return nil
}

// checkConfigurationsAgree reports the first committed index for which two samples have different
// configurations.
func checkConfigurationsAgree(samples []RaftSample) []Finding {
	type span struct {
		sim.StoredConfiguration
		node string // the node on which the configuration extends to the highest index
	}
	var spans []*span
	for _, s := range samples {
		for _, c := range s.committedConfigurations() {
			known := false
			for _, o := range spans {
				switch at := max(c.Index, o.Index); {
				case c.Index == o.Index && slices.Equal(c.Servers, o.Servers):
					known = true
					if c.Through > o.Through {
						o.Through, o.node = c.Through, s.Node
					}
				case at <= min(c.Through, o.Through):
					return []Finding{{Checker: "configuration", Message: fmt.Sprintf("at the committed index %d, %s has %s of entry %d (at %.3fs), and %s has %s of entry %d",
						at, s.Node, describeServers(c.Servers), c.Index, s.At.Seconds(), o.node, describeServers(o.Servers), o.Index)}}
				}
			}
			if !known {
				spans = append(spans, &span{c, s.Node})
			}
		}
	}
	return nil
}

func describeServers(servers []raft.Server) string {
	var all []string
	for _, s := range servers {
		all = append(all, fmt.Sprintf("%s %s", s.Suffrage, s.Address))
	}
	return "[" + strings.Join(all, ", ") + "]"
}
