package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/fsm/member"
)

const (
	reconcileEvery = time.Second
	changeTimeout  = 5 * time.Second
	maxLag         = 256 // entries that a non-voter may lack when it is promoted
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

// reconcile brings raft's configuration in line with the members in the state while this
// node leads, until ctx ends. It waits until the leadership is open, because the state of a new
// leader may be older than raft's configuration, and would undo its changes.
func (n *Node) reconcile(ctx context.Context) {
	look := time.NewTicker(reconcileEvery)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.membersChanged:
		case <-look.C:
		}
		for l := n.leadership.Load(); l.isOpen() && n.reconcileOnce(ctx, l); {
		}
	}
}

// reconcileOnce takes one step, and reports whether another may follow at once.
func (n *Node) reconcileOnce(ctx context.Context, l *leadership) bool {
	if n.isRemoved(n.config.Self) && n.handOverToAny(ctx) == nil {
		return false
	}
	members, servers := n.machine.summary().members, n.servers()
	c := plan(members, servers,
		func(node id.Node) bool { return n.caughtUp(ctx, node) },
		func(node id.Node) bool { return n.canSpare(ctx, node, servers) })
	if addr, ok := n.voterAt(n.config.Self); c.kind == noChange && ok && n.configuration.isLostElsewhere() {
		c = change{repeat, n.config.Self, string(addr)}
	}
	if c.kind == noChange {
		return n.forgetOne(ctx, members)
	}
	if c.kind == demote && c.id == n.config.Self && n.handOverToAny(ctx) == nil {
		return false // the next leader takes the step, and no election is needed
	}
	if c.kind == readdress {
		if n.raft.Barrier(changeTimeout).Error() != nil { // raft waits for earlier changes to be committed, which may need this follower
			return false
		}
		defer n.trans.readdressing.begin(ctx, raft.ServerID(c.id), raft.ServerAddress(c.addr))()
	}
	if !l.isOpen() { // the plan took time, and another node may have led meanwhile
		return false
	}
	err := n.changeServers(c).Error() // not bounded by ctx, see leadership.start
	if err != nil {
		n.log.Warn("changing raft's members failed", "node", n.nameOf(c.id), "why", err)
		return false
	}
	n.log.Info("changed raft's members", "node", n.nameOf(c.id), "change", c.kind.String())
	return true
}

func (k changeKind) String() string {
	return [...]string{"none", "added as non-voter", "promoted to voter", "made a non-voter", "removed", "address changed", "repeated for a node that has lost them"}[k]
}

func (n *Node) changeServers(c change) raft.Future {
	server, addr := raft.ServerID(c.id), raft.ServerAddress(c.addr)
	switch c.kind {
	case addNonVoter:
		return n.raft.AddNonvoter(server, addr, 0, changeTimeout)
	case promote, repeat:
		return n.raft.AddVoter(server, addr, 0, changeTimeout)
	case demote:
		return n.raft.DemoteVoter(server, 0, changeTimeout)
	case remove:
		return n.raft.RemoveServer(server, 0, changeTimeout)
	}
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.ID == server && s.Suffrage == raft.Voter {
			return n.raft.AddVoter(server, addr, 0, changeTimeout)
		}
	}
	return n.raft.AddNonvoter(server, addr, 0, changeTimeout)
}

// caughtUp reports whether a node lacks at most maxLag entries and shall still be a voter. The
// node may have been removed or demoted meanwhile, and its operator may have switched it off.
func (n *Node) caughtUp(ctx context.Context, node id.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, n.pace.stretch(askTimeout))
	defer cancel()
	r, err := n.askReport(ctx, node)
	if err != nil || r.applied+maxLag < n.machine.summary().applied {
		return false
	}
	if authority, _ := n.secrets.get(); authority != nil && r.process != 0 && !r.admits {
		return false // it fetches the CA's key first, so that this is not lost with the first voters
	}
	m, ok := n.member(node)
	return ok && m.Role == member.Voter
}
