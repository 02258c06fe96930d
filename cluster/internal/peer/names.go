package peer

import (
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/view"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
)

// namesKey is the stable store key for the names of the nodes. The names are saved so that a node can log which peers
// are missing while there is no leader. A node that starts without a snapshot has no other source of names at that
// time.
const namesKey = "moniker.names"

// OnMembersChanged must be called when the state may have new members. It does not block.
func (p *Peers) OnMembersChanged() { p.newMembers.Notify() }

func loadNames(stable raft.StableStore, v *view.View) error {
	names := map[id.Node]string{}
	err := ReadPerNodeValues(stable, namesKey, func(node id.Node, d *wire.Decoder) { names[node] = d.String(member.MaxName) })
	v.SetStoredNames(names)
	return err
}

// saveNames writes the members' names to the stable store if they have changed.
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
