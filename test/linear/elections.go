package linear

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A healthy majority may elect at most maxLeaders leaders within stablePeriodLength. This allows for leadership
// transfers, for example by a leader that detects that its disk is slow.
const (
	stablePeriodLength = 20 * time.Second
	maxLeaders         = 3
)

// In a StablePeriod, the majority may be without a leader for leaderlessTimeout plus leaderlessWrites times the highest
// write latency of any disk, which is at most 25 s. leaderlessTimeout allows for two split votes. The bound is a time,
// because no number of terms is certain to elect a leader if writes stall at random. The failover before the period
// has the limit of progress.go.
const (
	leaderlessTimeout = 5 * time.Second
	leaderlessWrites  = 20
)

// StablePeriod is a period of at least stablePeriodLength in which a majority was healthy and no fault started or
// ended.
type StablePeriod struct {
	At                time.Duration
	Leaders           int           // number of terms that began during the period and had a leader
	Leaderless, Limit time.Duration // total time without a leader, and its limit
	Majority          string
	Faults            string // persistent faults that were active during the period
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

// checkElections checks that a healthy majority has few and short elections, and that a voter leads a healed cluster.
func checkElections(h *History) (found []Finding) {
	for _, c := range h.StablePeriods {
		if c.Leaders > maxLeaders || c.Leaderless > c.Limit {
			found = append(found, Finding{Checker: "elections", Message: fmt.Sprintf(
				"%s are healthy since %.3fs, but elect %d leaders and have none for %v, want at most %d and %v; faults that stay: %s",
				c.Majority, c.At.Seconds(), c.Leaders, c.Leaderless, maxLeaders, c.Limit, c.Faults)})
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

// countElections watches the healthy hosts for stablePeriodLength, and then until an election in progress has ended
// or is overdue. It records the result as a StablePeriod. It first waits for pending leadership transfers and role
// changes.
func (w *testCluster) countElections() {
	const step = 10 * time.Millisecond
	w.background.Wait()
	w.awaitMembership()
	working := w.healthyHosts()
	period := StablePeriod{
		At: w.rec.now(), Limit: leaderlessTimeout + leaderlessWrites*min(w.slowestWrite, maxQuorumWriteLatency),
		Majority: formatHostNames(working), Faults: w.describePersistentFaults(),
	}
	w.rec.annotate("the elections of %s are counted", period.Majority)
	counted := newestTerm(working)
	for period.Leaderless <= period.Limit {
		term, led := newestLedTerm(working)
		if term > counted {
			counted = term
			period.Leaders++
		}
		if !led {
			period.Leaderless += step
		} else if w.rec.now()-period.At >= stablePeriodLength {
			break
		}
		pause(step)
	}
	if w.isMajority(w.healthyHosts()) {
		w.stablePeriods = append(w.stablePeriods, period)
	}
}

// newestLedTerm returns the newest term in which one of the hosts leads or follows a leader right now. ok is false if
// none of them does.
func newestLedTerm(hosts []*hostNode) (term uint64, ok bool) {
	for _, h := range hosts {
		r := h.Inspector().Raft
		if leader, _ := r.LeaderWithID(); leader != "" && (r.State() == raft.Leader || r.State() == raft.Follower) {
			term, ok = max(term, r.CurrentTerm()), true
		}
	}
	return term, ok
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
