package failover

import (
	"cmp"

	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// leaderAssessment is a voter's response to peer.MsgSuspect. It says whether the voter suspects the leader and how
// good a candidate the voter would be.
type leaderAssessment struct {
	suspects        bool
	electionStarted bool   // an election has begun, and a second candidate would split the vote
	logTerm         uint64 // term of the voter's last log entry
	logIndex        uint64
	fitness         candidateFitness

	voter id.Node // the responding voter; not encoded, because the connection already identifies it
}

// candidateFitness ranks how suitable a voter is as a candidate. Higher is better. The values are part of the wire
// format.
type candidateFitness uint64

const (
	unfit candidateFitness = iota // the voter can vote but must not campaign
	slow                          // the voter has a slow disk
	fit
)

// Serialize implements wire.Serializable.
func (a *leaderAssessment) Serialize(x *wire.Coder) {
	x.Flags(&a.suspects, &a.electionStarted)
	wire.Uint(x, &a.logTerm)
	wire.Uint(x, &a.logIndex)
	wire.Uint(x, &a.fitness)
}

// compareLogs compares two voters by how up to date their logs are, using raft's rule for granting a vote.
func compareLogs(a, b leaderAssessment) int {
	return cmp.Or(cmp.Compare(a.logTerm, b.logTerm), cmp.Compare(a.logIndex, b.logIndex))
}

// shouldCampaign reports whether this node is the best candidate among the voters that suspect the leader, and would
// win an election with their votes. Voters that see the same assessments choose the same candidate, which avoids a
// split vote.
func shouldCampaign(own leaderAssessment, others []leaderAssessment, voters int) bool {
	votes := 1
	for _, other := range others {
		if other.electionStarted {
			return false
		}
		if !other.suspects {
			continue
		}
		newer := compareLogs(other, own)
		if other.fitness != unfit && cmp.Or(newer, cmp.Compare(other.fitness, own.fitness), cmp.Compare(own.voter, other.voter)) > 0 {
			return false
		}
		if newer <= 0 {
			votes++
		}
	}
	return own.fitness != unfit && votes > voters/2
}
