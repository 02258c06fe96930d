package peer

import (
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/view"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
)

// namesKey is where the store has the names of the nodes. A node that starts without a snapshot has no other
// source until there is a leader, and that is when its operator reads who is missing.
const namesKey = "moniker.names"

// MembersChanged must be called when the state may have new members. It does not block.
func (p *Peers) MembersChanged() { p.newMembers.Poke() }

func loadNames(stable raft.StableStore, v *view.View) error {
	names := map[id.Node]string{}
	err := ReadByNode(stable, namesKey, func(node id.Node, d *wire.Decoder) { names[node] = d.String(member.MaxName) })
	v.SetStoredNames(names)
	return err
}

// saveNames writes the names of the members, unless the store has them.
func saveNames(stable raft.StableStore, v *view.View) error {
	var e wire.Encoder
	for _, node := range v.Nodes() {
		if name := v.NameOf(node); name != string(node) {
			e.String(string(node))
			e.String(name)
		}
	}
	if stored, _ := stable.Get([]byte(namesKey)); string(stored) == string(e.Bytes()) {
		return nil
	}
	return stable.Set([]byte(namesKey), e.Bytes())
}
