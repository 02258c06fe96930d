package linear

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A healthy majority may begin maxTerms terms in calmTime. That allows one handover, as from a leader that
// finds its disk slow, with two split votes.
const (
	calmTime = 20 * time.Second
	maxTerms = 3
)

// Calm is a period of calmTime in which a majority was healthy, and no fault began or ended.
type Calm struct {
	At       time.Duration
	Terms    uint64 // that began in it
	Majority string
	Faults   string // that stayed meanwhile
}

// Healing has the leader after all faults had ended.
type Healing struct {
	At      time.Duration
	Leader  string // empty if no node led
	ID      raft.ServerID
	Servers []raft.Server // the leader's configuration
}

func (h Healing) leaderVotes() bool {
	return slices.ContainsFunc(h.Servers, func(s raft.Server) bool { return s.ID == h.ID && s.Suffrage == raft.Voter })
}

// checkElections checks that a healthy majority has few elections, and that a voter leads a healed cluster.
func checkElections(h *History) (found []Finding) {
	for _, c := range h.Calms {
		if c.Terms > maxTerms {
			found = append(found, Finding{By: "elections", What: fmt.Sprintf("%s are healthy since %.3fs, but begin %d terms in %v; faults that stay: %s",
				c.Majority, c.At.Seconds(), c.Terms, calmTime, c.Faults)})
		}
	}
	for _, healing := range h.Healings {
		if !healing.leaderVotes() {
			found = append(found, Finding{By: "leader", What: fmt.Sprintf("no voter leads at %.3fs, %v after all faults ended: the leader %q has %s",
				healing.At.Seconds(), recoveryMax, healing.Leader, describeServers(healing.Servers))})
		}
	}
	return found
}

// countElections records a Calm. It first waits for the handovers and changes of role that were requested.
func (w *testCluster) countElections() {
	w.background.Wait()
	w.settle()
	working := w.working()
	calm := Calm{At: w.rec.now(), Majority: namesOf(working), Faults: w.describeLasting()}
	w.rec.note("the elections of %s are counted", calm.Majority)
	before := newestTerm(working)
	pause(calmTime)
	calm.Terms = newestTerm(working) - before
	if w.isMajority(w.working()) {
		w.calms = append(w.calms, calm)
	}
}

func newestTerm(hosts []*hostNode) (term uint64) {
	for _, h := range hosts {
		term = max(term, h.term())
	}
	return term
}

// awaitVotingLeader records a Healing, and reports whether a voter leads within recoveryMax.
func (w *testCluster) awaitVotingLeader() bool {
	var healing Healing
	votes := w.await(recoveryMax, func() bool {
		healing = Healing{At: w.rec.now()}
		if h := w.leader(); h != nil {
			healing.Leader = h.Name
			healing.ID = raft.ServerID(h.ID)
			healing.Servers = h.Inspector().Raft.GetConfiguration().Configuration().Servers
		}
		return healing.leaderVotes()
	})
	w.healings = append(w.healings, healing)
	return votes
}
