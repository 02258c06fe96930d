package failover

import (
	"cmp"

	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// opinion is the answer to peer.MsgSuspect.
type opinion struct {
	suspects   bool
	hasMovedOn bool   // an election has begun, and a second candidate would split the vote
	logTerm    uint64 // of the last entry
	logIndex   uint64
	fitness    fitness

	voter id.Node // not sent, because the connection proves it
}

// fitness says how well a voter would do as a candidate. The numbers are sent, and higher is better.
type fitness uint64

const (
	unfit fitness = iota // it can only vote
	slow                 // it has a slow disk
	fit
)

// Code implements wire.Coded.
func (o *opinion) Code(x *wire.Coder) {
	x.Flags(&o.suspects, &o.hasMovedOn)
	wire.Uint(x, &o.logTerm)
	wire.Uint(x, &o.logIndex)
	wire.Uint(x, &o.fitness)
}

// compareLogs orders voters as raft does when it grants a vote.
func compareLogs(a, b opinion) int {
	return cmp.Or(cmp.Compare(a.logTerm, b.logTerm), cmp.Compare(a.logIndex, b.logIndex))
}

// shouldStand reports whether a voter would win an election with the votes of those that suspect the
// leader, and is the best candidate among them. Voters with the same opinions choose the same
// candidate, so their votes do not split.
func shouldStand(own opinion, others []opinion, voters int) bool {
	votes := 1
	for _, other := range others {
		if other.hasMovedOn {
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
