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

// sampleEvery is how often the configuration of each process is recorded.
const sampleEvery = 500 * time.Millisecond

// Sample has raft's configuration and indexes on one process at one moment.
type Sample struct {
	Node    string
	Process int
	At      time.Duration
	Applied uint64                    // the entries up to here are committed
	Used    []raft.Server             // what raft counts by
	Stored  []sim.StoredConfiguration // in the snapshot and the log, the oldest first; never empty

	RaftApplied, RaftLast uint64 // raft's applied index and last index
}

func (s Sample) newest() sim.StoredConfiguration { return s.Stored[len(s.Stored)-1] }

// committed returns the stored configurations as far as they are known to be committed.
func (s Sample) committed() (all []sim.StoredConfiguration) {
	for _, c := range s.Stored {
		c.Through = min(c.Through, s.Applied)
		if c.Index <= c.Through {
			all = append(all, c)
		}
	}
	return all
}

// recordConfigurations samples a process until it ends. It leaves out the moments of slow writes,
// because raft takes the configuration of a snapshot only after the writes that follow it.
func (w *testCluster) recordConfigurations(at process, in sim.Inspector) {
	for {
		select {
		case <-at.ended:
			return
		case <-time.After(sampleEvery):
		}
		s := Sample{Node: at.name, Process: at.number, At: w.rec.now(), Applied: appliedIndex(at.node)}
		s.Stored, s.Used = in.Configurations(), in.Raft.GetConfiguration().Configuration().Servers
		s.RaftApplied = in.Raft.AppliedIndex()
		s.RaftLast = in.Raft.LastIndex()
		if len(s.Stored) == 0 || in.Writing() || in.Raft.State() == raft.Shutdown {
			continue
		}
		w.mu.Lock()
		w.samples = append(w.samples, s)
		for _, c := range s.committed() {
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

// checkConfigurations checks the law "One configuration".
func checkConfigurations(h *History) []Finding {
	return append(checkUsed(h.Samples), checkAgreement(h.Samples)...)
}

// checkUsed reports the first process whose raft does not use the newest configuration that it
// has stored. A sample is not atomic, so two in a row must show the same difference.
func checkUsed(samples []Sample) []Finding {
	previous := map[string]Sample{}
	for _, s := range samples {
		p, want := previous[s.Node], s.newest()
		previous[s.Node] = s
		if p.Process == s.Process && p.newest().Index == want.Index && slices.Equal(p.Used, s.Used) && !slices.Equal(s.Used, want.Servers) {
			return []Finding{{By: "configuration", What: fmt.Sprintf("at %.3fs raft on %s/%d uses %s, but entry %d of its data has %s",
				p.At.Seconds(), s.Node, s.Process, describeServers(s.Used), want.Index, describeServers(want.Servers))}}
		}
	}
	return nil
}

// checkAgreement reports the first committed index for which two samples have different
// configurations.
func checkAgreement(samples []Sample) []Finding {
	type span struct {
		sim.StoredConfiguration
		node string // that had it in force for longest
	}
	var spans []*span
	for _, s := range samples {
		for _, c := range s.committed() {
			known := false
			for _, o := range spans {
				switch at := max(c.Index, o.Index); {
				case c.Index == o.Index && slices.Equal(c.Servers, o.Servers):
					known = true
					if c.Through > o.Through {
						o.Through, o.node = c.Through, s.Node
					}
				case at <= min(c.Through, o.Through):
					return []Finding{{By: "configuration", What: fmt.Sprintf("at the committed index %d, %s has %s of entry %d (at %.3fs), and %s has %s of entry %d",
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
