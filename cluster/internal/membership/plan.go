package membership

import (
	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/fsm/member"
)

// configChange is one step that brings raft's configuration in line with the members in the
// state.
type configChange struct {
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
	updateAddress // changes the server's address but not its suffrage
	resendConfig  // appends the unchanged configuration again, for a node that has lost it
)

// planNextChange returns the next single change that brings raft's configuration closer to the members in the state.
//
// A new node is added as a non-voter and promoted once caughtUp returns true, because AddVoter does not wait for a
// node to catch up. Removals come first, because raft refuses two servers with the same address and a new node may
// reuse a removed node's address. A node whose address is still in use is skipped, so that it does not block changes
// to other nodes.
//
// A voter is removed or demoted only if canRemoveVoter reports that a majority of the remaining voters is up to date.
// Raft computes its quorum from a new configuration immediately. Without the check, the new quorum could depend on
// dead voters, and raft would wait for them forever.
func planNextChange(members []member.Member, servers []raft.Server, caughtUp, canRemoveVoter func(id.Node) bool) configChange {
	have := map[id.Node]raft.Server{}
	at := map[string]id.Node{}
	for _, s := range servers {
		have[id.Node(s.ID)] = s
		at[string(s.Address)] = id.Node(s.ID)
	}
	for _, m := range members {
		s, in := have[m.ID]
		if in && m.Role == member.Removed && (s.Suffrage != raft.Voter || canRemoveVoter(m.ID)) {
			return configChange{remove, m.ID, ""}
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
			return configChange{addNonVoter, m.ID, m.Peer}
		case !in:
		case string(s.Address) != m.Peer && !occupied:
			return configChange{updateAddress, m.ID, m.Peer}
		case m.Role == member.Voter && !voter && caughtUp(m.ID):
			return configChange{promote, m.ID, string(s.Address)} // keep the current address, because another server may still be using m.Peer
		case m.Role == member.NonVoter && voter && canRemoveVoter(m.ID):
			return configChange{demote, m.ID, ""}
		}
	}
	return configChange{}
}

func (k changeKind) String() string {
	return [...]string{"none", "added as non-voter", "promoted to voter", "made a non-voter", "removed",
		"address changed", "repeated for a node that has lost it"}[k]
}
