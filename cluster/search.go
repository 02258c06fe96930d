package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	firstSearch   = time.Second // later than an election, and before raft waits long between two tries to reach this node
	searchEvery   = 5 * time.Second
	searchTimeout = 2 * time.Second   // for a new connection and one answer, which take four round trips
	findTimeout   = 2 * searchTimeout // for msgFind, because the other node calls back
	maxPlaces     = 256               // addresses that one search tries
	explainAfter  = 5 * time.Second   // how long a node waits before it logs what for
	explainAgain  = 30 * time.Second
)

// place is an address at which a node may be. If node is empty, any member may answer there.
type place struct {
	node id.Node
	addr string
}

// search looks for the other members while this node knows no leader, until ctx ends.
//
// The leader sends nothing to a node that has started at another address. If all nodes have
// moved, there is no leader either. So this node tells the others its address, and asks them
// for those that they know. It starts with its address book and with Config.Hints.
//
// It also finds out whether this node was removed. If raft's newest configuration does not
// have this node, raft waits silently for ever, but the others refuse its connections.
func (n *Node) search(ctx context.Context) {
	look := time.NewTimer(firstSearch)
	defer look.Stop()
	began := n.config.Clock.Boot()
	var explained string
	var explainedAt time.Duration
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
			look.Reset(searchEvery)
		}
		now := n.config.Clock.Boot()
		if _, _, known := n.leader(); known {
			began = now
			n.waits.Store(nil)
			if n.Health().Standing == Serving { // so its state has the members
				n.recheckStrangers()
			}
			continue
		}
		answers, news := n.searchOnce(ctx)
		if news {
			look.Reset(firstSearch) // the others may know more by then
		}
		if _, _, known := n.leader(); known || ctx.Err() != nil || now-began < explainAfter {
			continue
		}
		why := n.whyNoLeader(answers)
		n.waits.Store(&why)
		if why != explained || now-explainedAt >= explainAgain {
			n.log.Warn("this node waits for a leader: " + why)
			explained, explainedAt = why, now
		}
	}
}

// searchOnce asks all members that it can find for the addresses that they know. It returns
// their answers, and whether this node has learned an address.
func (n *Node) searchOnce(ctx context.Context) (answers []whereabouts, news bool) {
	var places []place
	for _, s := range n.servers() {
		for _, addr := range n.addresses.all(id.Node(s.ID)) { // also its own old ones, which another member may have now
			if addr != n.config.Peer {
				places = append(places, place{id.Node(s.ID), addr})
			}
		}
	}
	for _, hint := range n.config.Hints {
		if hint != n.config.Peer {
			places = append(places, place{"", hint})
		}
	}
	tried, answered := map[place]bool{}, map[id.Node]bool{}
	for len(places) > 0 && len(tried) < maxPlaces {
		found := make([]whereabouts, len(places))
		var asking sync.WaitGroup
		for i, p := range places {
			tried[p] = true
			asking.Go(func() { found[i] = n.askWhereabouts(ctx, p) })
		}
		asking.Wait()
		places = nil
		for _, f := range found {
			if f.err == nil {
				answered[f.node] = true
			}
			news = news || f.moved
		}
		for _, f := range found {
			answers = append(answers, f)
			for _, p := range f.members {
				if p.node != n.config.Self && !answered[p.node] && !tried[p] && !slices.Contains(places, p) {
					places = append(places, p)
				}
			}
		}
	}
	return answers, news
}

// askWhereabouts tells the node at a place the address of this node, and returns the
// addresses that it knows.
func (n *Node) askWhereabouts(ctx context.Context, p place) whereabouts {
	w := whereabouts{place: p}
	node, err := n.identify(ctx, p)
	if err != nil {
		w.err = err
		return w
	}
	w.node, w.moved = node, n.addresses.answeredAt(node, p.addr)
	n.strangers.accept(node)
	answer, err := n.callFind(ctx, w.place)
	if errors.As(err, new(*transport.RemoteError)) {
		return w // release 0.1.0 does not know the question
	}
	if err == nil {
		err = w.decode(answer)
	}
	if err != nil {
		w.err = err
		return w
	}
	for _, m := range w.members {
		n.strangers.accept(m.node)
	}
	if w.twin != "" {
		n.halt(TwinError{Addr: w.twin})
	}
	return w
}

// identify returns the member that answers at a place. That may be another one than expected, because
// nodes can take over each other's addresses.
func (n *Node) identify(ctx context.Context, p place) (id.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	conn, err := n.dial(ctx, peerProto, p.addr, "")
	if err != nil {
		return "", err
	}
	_ = conn.Close()
	switch node := id.Node(conn.PeerID); {
	case node == n.config.Self:
		return "", errors.New("that is the address of this node")
	case p.node != "" && node != p.node && !n.isMember(node):
		return "", transport.ErrWrongPeer
	default:
		return node, nil
	}
}

// callFind sends msgFind. It asks for a report first, so that a dead address delays the search only
// by the shorter time limit.
func (n *Node) callFind(ctx context.Context, p place) ([]byte, error) {
	call := func(limit time.Duration, kind byte, payload []byte) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return n.peers.get(p.node, p.addr, false).Call(ctx, kind, payload)
	}
	if _, err := call(searchTimeout, msgStatus, nil); err != nil {
		return nil, err
	}
	var e wire.Encoder
	e.Uint(n.process)
	e.String(n.config.Peer)
	return call(findTimeout, msgFind, e.Bytes())
}

// whereabouts is the answer to msgFind.
type whereabouts struct {
	place             // of the node that was asked
	err       error   // why it gave no answer
	moved     bool    // it was not known to be at this address
	name      string  // its name
	unreached bool    // it cannot reach the node that asks
	twin      string  // an address at which another process has the key of the node that asks; empty if there is none
	blocked   string  // name of the node that has the address of the one that asks in raft's configuration
	leader    string  // name of the leader that it knows; empty if none
	members   []place // where it would look for the members
}

func (w *whereabouts) encode() []byte {
	var e wire.Encoder
	e.String(w.name)
	e.Bool(w.unreached)
	e.String(w.twin)
	e.String(w.blocked)
	e.String(w.leader)
	e.Uint(uint64(len(w.members)))
	for _, m := range w.members {
		e.String(string(m.node))
		e.String(m.addr)
	}
	return e.Bytes()
}

// decode ignores fields that a later release has added at the end.
func (w *whereabouts) decode(b []byte) error {
	d := wire.NewDecoder(b)
	w.name, w.unreached = d.String(member.MaxName), d.Bool()
	w.twin, w.blocked, w.leader = d.String(member.MaxAddr), d.String(member.MaxName), d.String(member.MaxName)
	for range d.Count(maxPlaces, 2) {
		w.members = append(w.members, place{id.Node(d.String(128)), d.String(member.MaxAddr)})
	}
	return d.Err()
}

// serveFind answers msgFind. It believes the address of the other node only if that
// process answers there, and no other process with its key answers where it was.
func (n *Node) serveFind(ctx context.Context, node id.Node, payload []byte) ([]byte, error) {
	d := wire.NewDecoder(payload)
	process, addr := d.Uint(), d.String(member.MaxAddr)
	if d.Err() != nil {
		return nil, d.Err()
	}
	known := n.address(node)
	w := whereabouts{name: n.config.Name}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	var before uint64
	var asking sync.WaitGroup
	if known != "" && known != addr {
		asking.Go(func() { before = n.processAt(ctx, node, known) })
	}
	here := n.processAt(ctx, node, addr)
	defer time.AfterFunc(askTimeout, cancel).Stop() // the old address is probably dead
	asking.Wait()
	switch {
	case here == 0:
		w.unreached = true
	case here != process:
		w.twin = addr
	case before != 0 && before != process:
		w.twin = known
	default:
		n.addresses.answeredAt(node, addr)
	}
	if leader, _, ok := n.leader(); ok {
		w.leader = n.nameOf(leader)
	}
	servers := n.servers()
	if !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == raft.ServerID(node) }) {
		for _, s := range servers {
			if string(s.Address) == addr {
				w.blocked = n.nameOf(id.Node(s.ID))
			}
		}
	}
	for _, m := range n.nodes(n.voters()) { // without a snapshot, the state is empty until there is a leader
		if m != node && !n.isRemoved(m) && len(w.members) < maxPlaces {
			w.members = append(w.members, place{m, n.address(m)})
		}
	}
	return w.encode(), nil
}

// processAt returns the process that has the key of a node and answers at an address, or
// zero if none does. It uses a connection of its own, because those to the node may be to
// another address.
func (n *Node) processAt(ctx context.Context, node id.Node, addr string) uint64 {
	peer := transport.NewPeer(func(ctx context.Context) (*transport.Conn, error) {
		return n.dial(ctx, peerProto, addr, string(node))
	})
	defer peer.Close()
	answer, err := peer.Call(ctx, msgStatus, []byte{wantLong})
	if err != nil {
		return 0
	}
	r, err := decodeReport(answer)
	if err != nil {
		return 0
	}
	return r.process
}

// whyNoLeader returns what a node without a leader waits for, as the end of a sentence.
func (n *Node) whyNoLeader(answers []whereabouts) string {
	if n.configuration.mayLead() != nil {
		return "it has lost a change of members, so it does not stand for election. " + StaleConfigurationAdvice
	}
	answered := map[id.Node]bool{n.config.Self: true}
	for _, w := range answers {
		answered[w.node] = answered[w.node] || w.err == nil
	}
	voters := n.voters()
	missing := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return answered[v] })
	majority := len(voters)-len(missing) > len(voters)/2
	var up, silent []string
	for _, w := range answers {
		switch {
		case w.err != nil && answered[w.node]: // at another address
		case errors.Is(w.err, transport.ErrStranger) && w.node != "" && !majority:
			return fmt.Sprintf("%[1]s runs, and does not know this node as a member, because it has missed a change of members. Start %[1]s again with --join %[2]s",
				n.nameOf(w.node), n.config.Peer)
		case w.err != nil && w.node != "":
			silent = append(silent, n.nameOf(w.node)+" at "+w.addr)
		case w.err != nil:
			silent = append(silent, fmt.Sprintf("%s (%v)", w.addr, w.err))
		case w.unreached:
			return w.name + " cannot reach it at " + n.config.Peer
		case w.blocked != "":
			return fmt.Sprintf("its address, %s, still belongs to %s, which has to leave first", n.config.Peer, w.blocked)
		case w.leader != "":
			return w.leader + " leads and has not contacted this node yet"
		default:
			up = append(up, cmp.Or(w.name, n.nameOf(w.node)))
		}
	}
	slices.Sort(up)
	slices.Sort(silent)
	up, silent = slices.Compact(up), slices.Compact(silent)
	const orElsewhere = ". If they have moved or were replaced, add --join HOST:PORT, the --peer of a node that runs"
	switch {
	case len(up) == 0 && len(silent) == 0:
		return "it knows no other node. If it was started for the first time, another node will contact it; else add --join HOST:PORT, the --peer of another node"
	case len(up) == 0:
		return "no other node answers: " + strings.Join(silent, ", ") + orElsewhere
	case majority && n.configuration.isLostElsewhere():
		return "another node has lost a change of members, so it does not stand for election. " + StaleConfigurationAdvice
	case majority || len(silent) == 0:
		return strings.Join(up, ", ") + " answer, and no node leads yet"
	}
	return "too few nodes are up for a majority: " + strings.Join(silent, ", ") + " do not answer" + orElsewhere
}
