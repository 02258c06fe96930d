package linear

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A healthy majority may start at most maxTerms terms within stablePeriodLength. This allows for two split votes and
// one leadership transfer, for example by a leader that detects that its disk is slow.
//
// A rare run exceeds the bound without a bug, if a bare majority has uneven disks and the writes of its votes stall in
// term after term (docs/raft.md, "Limits"). The test therefore judges the share of such runs.
const (
	stablePeriodLength = 20 * time.Second
	maxTerms           = 3
)

// StablePeriod is a period of stablePeriodLength in which a majority was healthy and no fault started or ended.
type StablePeriod struct {
	At       time.Duration
	Terms    uint64 // number of terms that started during the period
	Majority string
	Faults   string // persistent faults that were active during the period
}

// Recovery records which node was the leader after all faults had ended.
type Recovery struct {
	At      time.Duration
	Leader  string // empty if there was no leader
	ID      raft.ServerID
	Servers []raft.Server // the leader's configuration
}

func (r Recovery) isLeaderVoter() bool {
	return slices.ContainsFunc(r.Servers, func(s raft.Server) bool { return s.ID == r.ID && s.Suffrage == raft.Voter })
}

// checkElections checks that a healthy majority has few elections, and that a voter leads a healed cluster.
func checkElections(h *History) (found []Finding) {
	for _, c := range h.StablePeriods {
		if c.Terms > maxTerms {
			found = append(found, Finding{Checker: "elections", Class: ManyTerms, Message: fmt.Sprintf("%s are healthy since %.3fs, but begin %d terms in %v; faults that stay: %s",
				c.Majority, c.At.Seconds(), c.Terms, stablePeriodLength, c.Faults)})
		}
	}
	for _, recovery := range h.Recoveries {
		if !recovery.isLeaderVoter() {
			found = append(found, Finding{Checker: "leader", Message: fmt.Sprintf("no voter leads at %.3fs, %v after all faults ended: the leader %q has %s",
				recovery.At.Seconds(), recoveryTimeout, recovery.Leader, describeServers(recovery.Servers))})
		}
	}
	return found
}

// countElections counts the terms that start within stablePeriodLength and records them as a StablePeriod. It first
// waits for pending leadership transfers and role changes.
func (w *testCluster) countElections() {
	w.background.Wait()
	w.awaitMembership()
	working := w.healthyHosts()
	period := StablePeriod{At: w.rec.now(), Majority: formatHostNames(working), Faults: w.describePersistentFaults()}
	w.rec.annotate("the elections of %s are counted", period.Majority)
	before := newestTerm(working)
	pause(stablePeriodLength)
	period.Terms = newestTerm(working) - before
	if w.isMajority(w.healthyHosts()) {
		w.stablePeriods = append(w.stablePeriods, period)
	}
}

func newestTerm(hosts []*hostNode) (term uint64) {
	for _, h := range hosts {
		term = max(term, h.term())
	}
	return term
}

// awaitVotingLeader waits up to recoveryTimeout for the cluster to have a leader that is a voter, and reports whether
// the wait succeeded. It records the result as a Recovery.
func (w *testCluster) awaitVotingLeader() bool {
	var recovery Recovery
	votes := w.await(recoveryTimeout, func() bool {
		recovery = Recovery{At: w.rec.now()}
		if h := w.leader(); h != nil {
			recovery.Leader = h.Name
			recovery.ID = raft.ServerID(h.ID)
			recovery.Servers = h.Inspector().Raft.GetConfiguration().Configuration().Servers
		}
		return recovery.isLeaderVoter()
	})
	w.recoveries = append(w.recoveries, recovery)
	return votes
}
