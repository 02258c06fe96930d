package integrity

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/view"
	"moniker/cluster/store"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	greetTime   = 5 * time.Second // for the greeting of two nodes
	maxGreeting = 1 << 10
)

// Frames of a greeting. The numbers are append-only.
const (
	greetKnown      byte = iota + 1 // the newest entry that the receiver is known to have applied, and the sender's name and configuration
	greetUpToDate                   // the answer if the sender has that entry
	greetRolledBack                 // the answer if the sender does not have it
)

// Greeter greets other nodes on raft's connections.
type Greeter struct {
	env           *base.Env
	view          *view.View
	peers         *peer.Peers
	witness       *Witness
	configuration *raftguard.Configuration
}

// NewGreeter returns a Greeter.
func NewGreeter(env *base.Env, v *view.View, peers *peer.Peers, w *Witness, c *raftguard.Configuration) *Greeter {
	return &Greeter{env: env, view: v, peers: peers, witness: w, configuration: c}
}

// Greet exchanges a greeting on a new connection before raft may use it. Each node sends
// the entry that the other is known to have applied. A node whose data ends before that
// entry stops. It decides that itself, because only it knows how far its data goes now.
// The nodes also compare their configurations, so that a stale one is found before any vote.
// Nodes of release 0.1.0 speak version 1 of the protocol and do not greet.
func (g *Greeter) Greet(_ context.Context, conn *transport.Conn) error {
	if conn.Version < 2 {
		return nil
	}
	other := id.Node(conn.PeerID)
	if err := conn.SetDeadline(time.Now().Add(greetTime)); err != nil {
		return err
	}
	var e wire.Encoder
	e.Uint(uint64(g.witness.appliedBy(other)))
	e.String(g.env.Name) // included because a node that is starting has no state in which to look it up
	configuration, _ := g.configuration.Report()
	e.Uint(configuration)
	if err := transport.WriteFrame(conn, greetKnown, e.Bytes()); err != nil {
		return err
	}
	kind, payload, err := transport.ReadFrame(conn, maxGreeting, nil)
	d := wire.NewDecoder(payload)
	had, name := id.Index(d.Uint()), d.String(member.MaxName)
	if err = errors.Join(err, d.Err()); err != nil {
		return fmt.Errorf("the greeting of %s: %w", other, err)
	}
	if kind != greetKnown {
		return fmt.Errorf("the greeting of %s begins with kind %d", other, kind)
	}
	if g.view.Raft() == nil {
		return errors.New("this node is starting")
	}
	if d.Left() > 0 { // release 0.2.0 does not send it
		g.configuration.Compare(d.Uint(), 0)
	}
	answer := greetUpToDate
	has := id.Index(g.view.NewestEntry())
	if has < had {
		answer = greetRolledBack
	}
	if err := transport.WriteFrame(conn, answer, nil); err != nil {
		return err
	}
	if answer == greetRolledBack {
		lost := RolledBack{Has: has, Had: had, Witness: name}
		g.env.Halt(dataError(g.env, lost, g.twinAdvice()))
		return lost
	}
	kind, _, err = transport.ReadFrame(conn, maxGreeting, nil)
	switch {
	case err != nil:
		return err
	case kind == greetRolledBack:
		g.env.Log.Warn("a node stops because its folder is an older copy: unless the original still runs, remove it and let it join anew with an empty folder", "node", name)
		return fmt.Errorf("the folder of %s is an older copy of itself", name)
	}
	return conn.SetDeadline(time.Time{})
}

// RolledBack is the error of a node whose folder was replaced by an older copy. The node
// has forgotten votes and entries that it acknowledged, so it must not take part in raft
// again.
type RolledBack struct {
	Has, Had id.Index // its newest entry, and one that it has applied before
	Witness  string   // name of the node that knows
}

func (r RolledBack) Error() string {
	return fmt.Sprintf("the folder of this node is an older copy of itself: its data ends at entry %d, and %s knows that this node had entry %d",
		r.Has, r.Witness, r.Had)
}

// dataError returns an error about this node's data with what the operator must do.
// The text begins with advice.
func dataError(env *base.Env, why error, advice string) error {
	return &store.Error{What: why.Error(), Do: advice + strings.Replace(store.JoinAnew, "NAME", env.Name, 1), Err: why}
}

// twinAdvice returns advice for an older copy that was started at another address, because the
// original may still run. The copy must stop at once, so it cannot ask.
func (g *Greeter) twinAdvice() string {
	was := g.peers.Addresses(g.env.Self)
	if len(was) == 0 || was[0] == "" || was[0] == g.env.Peer {
		return ""
	}
	return fmt.Sprintf("If %v, keep that one and delete this copy. Otherwise:\n", base.TwinError{Addr: was[0]})
}
