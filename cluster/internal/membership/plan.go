package membership

import (
	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/fsm/member"
)

// change is one step that brings raft's configuration in line with the members in the
// state.
type change struct {
	kind changeKind
	id   id.Node
	addr string
}

type changeKind byte

const (
	noChange changeKind = iota
	addNonVoter
	promote
	demote
	remove
	readdress // keeps its suffrage
	repeat    // changes nothing, and gives the configuration to a node that has lost it
)

// plan returns the next step, one at a time.
//
// A new node is added as a non-voter and promoted when caughtUp says so, because AddVoter
// does not wait for a node to catch up. Removals come first, because raft refuses two
// servers with one address, and a new node may have the address of a removed one. While an
// address is taken, the new node waits, and others behind it do not.
//
// A voter is removed or demoted only if spare says that a majority of the remaining voters
// is up to date. Raft counts by the new configuration at once, and would otherwise wait
// for dead voters for ever.
func plan(members []member.Member, servers []raft.Server, caughtUp, spare func(id.Node) bool) change {
	have := map[id.Node]raft.Server{}
	at := map[string]id.Node{}
	for _, s := range servers {
		have[id.Node(s.ID)] = s
		at[string(s.Address)] = id.Node(s.ID)
	}
	for _, m := range members {
		s, in := have[m.ID]
		if in && m.Role == member.Removed && (s.Suffrage != raft.Voter || spare(m.ID)) {
			return change{remove, m.ID, ""}
		}
	}
	for _, m := range members {
		s, in := have[m.ID]
		voter := in && s.Suffrage == raft.Voter
		other, occupied := at[m.Peer]
		occupied = occupied && other != m.ID
		switch {
		case m.Role == member.Removed:
		case !in && !occupied:
			return change{addNonVoter, m.ID, m.Peer}
		case !in:
		case string(s.Address) != m.Peer && !occupied:
			return change{readdress, m.ID, m.Peer}
		case m.Role == member.Voter && !voter && caughtUp(m.ID):
			return change{promote, m.ID, string(s.Address)} // m.Peer may still be occupied
		case m.Role == member.NonVoter && voter && spare(m.ID):
			return change{demote, m.ID, ""}
		}
	}
	return change{}
}

func (k changeKind) String() string {
	return [...]string{"none", "added as non-voter", "promoted to voter", "made a non-voter", "removed", "address changed", "repeated for a node that has lost them"}[k]
}
