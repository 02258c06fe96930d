package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"moniker/cluster/store"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	witnessKey   = "moniker.witness" // where the store has what this node knows of others
	witnessEvery = time.Minute       // how often it is written if it has changed
	greetTime    = 5 * time.Second   // for the greeting of two nodes
	maxGreeting  = 1 << 10
)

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

// dataError returns an error about this node's data that tells the operator what to do.
// The text begins with advice.
func (n *Node) dataError(why error, advice string) error {
	return &store.Error{What: why.Error(), Do: advice + strings.Replace(store.JoinAnew, "NAME", n.config.Name, 1), Err: why}
}

// twinAdvice returns advice for an older copy that was started at another address, because the
// original may still run. The copy must stop at once, so it cannot ask.
func (n *Node) twinAdvice() string {
	was := n.addresses.likeliest(n.config.Self)
	if was == "" || was == n.config.Peer {
		return ""
	}
	return fmt.Sprintf("If %v, keep that one and delete this copy. Otherwise:\n", TwinError{Addr: was})
}

// witness remembers the newest entry that each other node is known to have applied. Such
// an entry is committed and was on that node's disk. If the node's data ends before it,
// the node has lost data.
type witness struct {
	stable raft.StableStore

	mu      sync.Mutex
	applied map[id.Node]id.Index
	unsaved bool // applied has changed since the last save
}

// newWitness reads what the store has from earlier processes.
func newWitness(stable raft.StableStore) (*witness, error) {
	w := &witness{stable: stable, applied: map[id.Node]id.Index{}}
	return w, readByNode(stable, witnessKey, func(node id.Node, d *wire.Decoder) { w.applied[node] = id.Index(d.Uint()) })
}

// readByNode reads a list from the store in which each node's id is followed by a value. value
// decodes that. A missing key is an empty list.
func readByNode(stable raft.StableStore, key string, value func(id.Node, *wire.Decoder)) error {
	b, err := stable.Get([]byte(key))
	if err != nil && err.Error() != raftboltdb.ErrKeyNotFound.Error() { // raft's in-memory store has no sentinel for it
		return fmt.Errorf("read the store: %w", err)
	}
	d := wire.NewDecoder(b)
	for d.Left() > 0 && d.Err() == nil {
		value(id.Node(d.String(128)), d)
	}
	if d.Err() != nil {
		return fmt.Errorf("read what this node knows of other nodes: %w", d.Err())
	}
	return nil
}

// record notes that a node has applied an entry.
func (w *witness) record(node id.Node, index id.Index) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index > w.applied[node] {
		w.applied[node], w.unsaved = index, true
	}
}

// appliedBy returns the newest entry that a node is known to have applied, or zero.
func (w *witness) appliedBy(node id.Node) id.Index {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.applied[node]
}

// save writes changes to the store. It removes nodes that are no longer members.
func (w *witness) save(member func(id.Node) bool) error {
	w.mu.Lock()
	var e wire.Encoder
	for node, index := range w.applied {
		if !member(node) {
			delete(w.applied, node)
			continue
		}
		e.String(string(node))
		e.Uint(uint64(index))
	}
	news := w.unsaved
	w.unsaved = false
	w.mu.Unlock()
	if !news {
		return nil
	}
	return w.stable.Set([]byte(witnessKey), e.Bytes())
}

// keepWitness saves what this node knows of others once a minute, and when ctx ends.
func (n *Node) keepWitness(ctx context.Context) {
	save := func() {
		_ = n.config.Store.Write("save how far other nodes are", func() error {
			return n.witness.save(n.isMember)
		})
	}
	defer save()
	look := time.NewTicker(witnessEvery)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
			save()
		}
	}
}

// Frames of a greeting. The numbers are append-only.
const (
	greetKnown      byte = iota + 1 // the newest entry that the receiver is known to have applied, and the sender's name and configuration
	greetUpToDate                   // the answer if the sender has that entry
	greetRolledBack                 // the answer if the sender does not have it
)

// greet exchanges a greeting on a new connection before raft may use it. Each node tells
// the other which entry it is known to have applied. A node whose data ends before that
// entry stops. It decides that itself, because only it knows how far its data goes now.
// The nodes also compare their configurations, so that a stale one is found before any vote.
// Nodes of release 0.1.0 speak version 1 of the protocol and do not greet.
func (n *Node) greet(_ context.Context, conn *transport.Conn) error {
	if conn.Version < 2 {
		return nil
	}
	peer := id.Node(conn.PeerID)
	if err := conn.SetDeadline(time.Now().Add(greetTime)); err != nil {
		return err
	}
	var e wire.Encoder
	e.Uint(uint64(n.witness.appliedBy(peer)))
	e.String(n.config.Name) // included because a node that is starting has no state in which to look it up
	configuration, _ := n.configuration.report()
	e.Uint(configuration)
	if err := transport.WriteFrame(conn, greetKnown, e.Bytes()); err != nil {
		return err
	}
	kind, payload, err := transport.ReadFrame(conn, maxGreeting, nil)
	d := wire.NewDecoder(payload)
	had, name := id.Index(d.Uint()), d.String(member.MaxName)
	if err = errors.Join(err, d.Err()); err != nil {
		return fmt.Errorf("the greeting of %s: %w", peer, err)
	}
	if kind != greetKnown {
		return fmt.Errorf("the greeting of %s begins with kind %d", peer, kind)
	}
	if n.startedRaft.Load() == nil {
		return errors.New("this node is starting")
	}
	if d.Left() > 0 { // release 0.2.0 does not send it
		n.configuration.compare(d.Uint(), 0)
	}
	answer := greetUpToDate
	has := id.Index(n.newestEntry())
	if has < had {
		answer = greetRolledBack
	}
	if err := transport.WriteFrame(conn, answer, nil); err != nil {
		return err
	}
	if answer == greetRolledBack {
		lost := RolledBack{Has: has, Had: had, Witness: name}
		n.halt(n.dataError(lost, n.twinAdvice()))
		return lost
	}
	switch kind, _, err = transport.ReadFrame(conn, maxGreeting, nil); {
	case err != nil:
		return err
	case kind == greetRolledBack:
		n.log.Warn("a node stops because its folder is an older copy: unless the original still runs, remove it and let it join anew with an empty folder", "node", name)
		return fmt.Errorf("the folder of %s is an older copy of itself", name)
	}
	return conn.SetDeadline(time.Time{})
}
