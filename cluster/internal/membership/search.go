package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/roster"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

const (
	firstSearch   = time.Second // later than an election, and before raft waits long between two tries to reach this node
	searchEvery   = 5 * time.Second
	searchTimeout = 2 * time.Second   // for a new connection and one answer, which take four round trips
	findTimeout   = 2 * searchTimeout // for peer.MsgFind, because the other node calls back
	maxPlaces     = peer.MaxNodes     // addresses that one search tries
	explainAfter  = 5 * time.Second   // how long a node waits before it logs what for
	explainAgain  = 30 * time.Second
)

// place is an address at which a node may be. If node is empty, any member may answer there.
type place struct {
	node id.Node
	addr string
}

// Search looks for the other members, and answers their searches.
type Search struct {
	env           *base.Env
	view          *view.View
	peers         *peer.Peers
	gate          *roster.Gate
	configuration *raftguard.Configuration
	hints         []string
	waits         atomic.Pointer[string] // may be nil
}

// NewSearch returns a Search, which answers peer.MsgFind. hints are addresses at which members may be.
func NewSearch(env *base.Env, v *view.View, peers *peer.Peers, gate *roster.Gate, c *raftguard.Configuration, hints []string) *Search {
	s := &Search{env: env, view: v, peers: peers, gate: gate, configuration: c, hints: hints}
	peers.Handle(peer.MsgFind, s.serveFind)
	return s
}

// Waits returns why there is no leader and what to do, as the last search has found. It is empty if a
// leader is known, or no search has explained it yet.
func (s *Search) Waits() string {
	if _, _, known := s.view.Leader(); !known {
		if why := s.waits.Load(); why != nil {
			return *why
		}
	}
	return ""
}

// Run looks for the other members while this node knows no leader, until ctx ends. serving reports
// whether the node serves its users.
//
// The leader sends nothing to a node that has started at another address. If all nodes have
// moved, there is no leader either. So this node sends its address to the others, and asks them
// for those that they know. It starts with its address book and with the hints.
//
// It also finds out whether this node was removed. If raft's newest configuration does not
// have this node, raft waits silently for ever, but the others refuse its connections.
func (s *Search) Run(ctx context.Context, serving func() bool) {
	look := time.NewTimer(firstSearch)
	defer look.Stop()
	began := s.env.Clock.Boot()
	var explained string
	var explainedAt time.Duration
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
			look.Reset(searchEvery)
		}
		now := s.env.Clock.Boot()
		if _, _, known := s.view.Leader(); known {
			began, explained = now, ""
			s.waits.Store(nil)
			if serving() { // so its state has the members
				s.gate.Recheck()
			}
			continue
		}
		answers, news := s.searchOnce(ctx)
		if news {
			look.Reset(firstSearch) // the others may know more by then
		}
		if _, _, known := s.view.Leader(); known || ctx.Err() != nil || now-began < explainAfter {
			continue
		}
		why := s.whyNoLeader(answers) + s.ownAddressAdvice(answers)
		s.waits.Store(&why)
		if (why != explained || now-explainedAt >= explainAgain) && !s.env.Removed.IsSet() {
			s.env.Log.Log(s.levelOf(answers, now-began), "this node waits for a leader: "+why)
			explained, explainedAt = why, now
		}
	}
}

// searchOnce asks all members that it can find for the addresses that they know. It returns
// their answers, and whether this node has learned an address.
func (s *Search) searchOnce(ctx context.Context) (answers []whereabouts, news bool) {
	var places []place
	for _, server := range s.view.Servers() {
		for _, addr := range s.peers.Addresses(id.Node(server.ID)) { // also its own old ones, which another member may have now
			if addr != s.env.Peer {
				places = append(places, place{id.Node(server.ID), addr})
			}
		}
	}
	for _, hint := range s.hints {
		if hint != s.env.Peer {
			places = append(places, place{"", hint})
		}
	}
	tried, answered := map[place]bool{}, map[id.Node]bool{}
	for len(places) > 0 && len(tried) < maxPlaces {
		for _, p := range places {
			tried[p] = true
		}
		found := base.Each(places, func(p place) whereabouts { return s.askWhereabouts(ctx, p) })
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
				if p.node != s.env.Self && !answered[p.node] && !tried[p] && !slices.Contains(places, p) {
					places = append(places, p)
				}
			}
		}
	}
	return answers, news
}

// askWhereabouts sends the address of this node to the node at a place, and returns the
// addresses that it knows.
func (s *Search) askWhereabouts(ctx context.Context, p place) whereabouts {
	w := whereabouts{place: p}
	node, err := s.identify(ctx, p)
	if err != nil {
		w.err = err
		return w
	}
	w.node, w.moved = node, s.peers.FoundAt(node, p.addr)
	s.gate.Accept(node)
	answer, err := s.callFind(ctx, node)
	if errors.As(err, new(*transport.RemoteError)) {
		return w // release 0.1.0 does not know the question
	}
	if err == nil {
		err = peer.Decode(answer, &w)
	}
	if err != nil {
		w.err = err
		return w
	}
	for _, m := range w.members {
		s.gate.Accept(m.node)
	}
	if w.twin != "" {
		s.env.Halt(base.TwinError{Addr: w.twin})
	}
	return w
}

var errOwnAddress = errors.New("that is the address of this node")

// identify returns the member that answers at a place. That may be another one than expected, because
// nodes can take over each other's addresses.
func (s *Search) identify(ctx context.Context, p place) (id.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	conn, err := s.peers.DialAt(ctx, peer.Proto, p.addr, "")
	if err != nil {
		return "", err
	}
	_ = conn.Close()
	switch node := id.Node(conn.PeerID); {
	case node == s.env.Self:
		return "", errOwnAddress
	case p.node != "" && node != p.node && !s.view.IsMember(node):
		return "", transport.ErrWrongPeer
	default:
		return node, nil
	}
}

// callFind sends peer.MsgFind. It asks for a report first, so that a dead address delays the search only
// by the shorter time limit.
func (s *Search) callFind(ctx context.Context, node id.Node) ([]byte, error) {
	call := func(limit time.Duration, kind peer.Kind, payload []byte) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return s.peers.Call(ctx, node, kind, payload)
	}
	if _, err := call(searchTimeout, peer.MsgReport, nil); err != nil {
		return nil, err
	}
	var e wire.Encoder
	e.Uint(s.env.Process)
	e.String(s.env.Peer)
	return call(findTimeout, peer.MsgFind, e.Bytes())
}

// whereabouts is the answer to peer.MsgFind.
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

// Code implements wire.Coded.
func (w *whereabouts) Code(x *wire.Coder) {
	wire.String(x, &w.name, member.MaxName)
	x.Bool(&w.unreached)
	wire.String(x, &w.twin, member.MaxAddr)
	wire.String(x, &w.blocked, member.MaxName)
	wire.String(x, &w.leader, member.MaxName)
	wire.List(x, &w.members, maxPlaces, func(x *wire.Coder, p *place) {
		wire.String(x, &p.node, peer.MaxFingerprint)
		wire.String(x, &p.addr, member.MaxAddr)
	})
}

// serveFind answers peer.MsgFind. It believes the address of the other node only if that
// process answers there, and no other process with its key answers where it was.
func (s *Search) serveFind(ctx context.Context, node id.Node, payload []byte) ([]byte, error) {
	d := wire.NewDecoder(payload)
	process, addr := d.Uint(), d.String(member.MaxAddr)
	if d.Err() != nil {
		return nil, d.Err()
	}
	known := s.peers.Address(node)
	w := whereabouts{name: s.env.Name}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	var before uint64
	var asking sync.WaitGroup
	if known != "" && known != addr {
		asking.Go(func() { before = s.peers.ProcessAt(ctx, node, known) })
	}
	here := s.peers.ProcessAt(ctx, node, addr)
	defer time.AfterFunc(base.AskTimeout, cancel).Stop() // the old address is probably dead
	asking.Wait()
	switch {
	case here == 0:
		w.unreached = true
	case here != process:
		w.twin = addr
	case before != 0 && before != process:
		w.twin = known
	default:
		s.peers.FoundAt(node, addr)
	}
	if leader, _, ok := s.view.Leader(); ok {
		w.leader = s.view.NameOf(leader)
	}
	if !s.view.IsServer(node) {
		for _, server := range s.view.Servers() {
			if string(server.Address) == addr {
				w.blocked = s.view.NameOf(id.Node(server.ID))
			}
		}
	}
	for _, m := range s.view.Nodes() { // without a snapshot, the state is empty until there is a leader
		if m != node && !s.view.IsRemoved(m) && len(w.members) < maxPlaces {
			w.members = append(w.members, place{m, s.peers.Address(m)})
		}
	}
	return peer.Encode(&w), nil
}

// whoAnswered returns the nodes that have answered, with this one, and whether they are a majority.
func (s *Search) whoAnswered(answers []whereabouts) (answered map[id.Node]bool, majority bool) {
	answered = map[id.Node]bool{s.env.Self: true}
	for _, w := range answers {
		answered[w.node] = answered[w.node] || w.err == nil
	}
	voters := s.view.Voters()
	missing := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return answered[v] })
	return answered, len(voters)-len(missing) > len(voters)/2
}

// levelOf returns the level of the line that this node has waited so long for a leader. An election, and
// nodes that wait for each other at their start, are no error at first.
func (s *Search) levelOf(answers []whereabouts, waited time.Duration) hclog.Level {
	_, majority := s.whoAnswered(answers)
	if waited >= explainAgain || (!majority && s.env.Ready.IsSet()) {
		return hclog.Error
	}
	return hclog.Warn
}

// whyNoLeader returns what a node without a leader waits for, as the end of a sentence.
func (s *Search) whyNoLeader(answers []whereabouts) string {
	if s.configuration.MayLead() != nil {
		return "it has lost a change of members, so it does not stand for election. " + raftguard.StaleConfigurationAdvice
	}
	answered, majority := s.whoAnswered(answers)
	var up []string
	var failed []whereabouts
	for _, w := range answers {
		switch {
		case w.err != nil && answered[w.node]: // at another address
		case errors.Is(w.err, transport.ErrStranger) && w.node != "" && !majority:
			return fmt.Sprintf("%[1]s runs, and does not know this node as a member, because it has missed a change of members. Start %[1]s again with %[2]s in its --peers or --join",
				s.view.NameOf(w.node), s.env.Peer)
		case w.err != nil:
			failed = append(failed, w)
		case w.unreached:
			return w.name + " cannot reach it at " + s.env.Peer
		case w.blocked != "":
			return fmt.Sprintf("its address, %s, still belongs to %s, which has to leave first", s.env.Peer, w.blocked)
		case w.leader != "":
			return w.leader + " leads and has not contacted this node yet"
		default:
			up = append(up, cmp.Or(w.name, s.view.NameOf(w.node)))
		}
	}
	slices.Sort(up)
	up, silent := slices.Compact(up), describeSilent(failed, s.view.NameOf)
	const (
		addPeer   = "add a running node's --peer to --peers or --join"
		startThem = ". Start them. If they have moved or were replaced, " + addPeer
	)
	switch {
	case len(up) == 0 && len(silent) == 0:
		return "it knows no other node. If it was started for the first time, another node will contact it; else " + addPeer
	case len(up) == 0:
		return "no other node answers: " + strings.Join(silent, ", ") + startThem
	case majority && s.configuration.IsLostElsewhere():
		return "another node has lost a change of members, so it does not stand for election. " + raftguard.StaleConfigurationAdvice
	case majority || len(silent) == 0:
		return strings.Join(up, ", ") + " answer, and no node leads yet"
	}
	return "too few nodes are up for a majority. There is no answer from " + strings.Join(silent, ", ") + startThem
}

// ownAddressAdvice returns further sentences if this node has answered at the address of another member.
func (s *Search) ownAddressAdvice(answers []whereabouts) string {
	for _, w := range answers {
		if errors.Is(w.err, errOwnAddress) && w.node != "" && w.node != s.env.Self {
			return fmt.Sprintf(". This node gives %s as its address, and answers at %s. If it has moved there, start it with --advertise-peer %[2]s", s.env.Peer, w.addr)
		}
	}
	return ""
}

// describeSilent returns the members that have not answered, and then the hints that are the address of none of
// them. Only a hint has its error, because it may be mistyped, and a silent member has a line of its own in the log.
func describeSilent(failed []whereabouts, nameOf func(id.Node) string) []string {
	var members, hints []string
	for _, w := range failed {
		if w.node != "" && errors.As(w.err, new(*net.DNSError)) {
			members = append(members, nameOf(w.node)+" at "+w.addr+" (that name does not resolve)")
		} else if w.node != "" {
			members = append(members, nameOf(w.node)+" at "+w.addr)
		} else if !slices.ContainsFunc(failed, func(m whereabouts) bool { return m.node != "" && m.addr == w.addr }) {
			hints = append(hints, fmt.Sprintf("%s (%v)", w.addr, w.err))
		}
	}
	slices.Sort(members)
	slices.Sort(hints)
	return slices.Compact(append(members, hints...))
}
