package membership

import (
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
	firstSearchDelay = time.Second // longer than an election, but short enough that the leader's retry backoff is still small
	searchEvery      = 5 * time.Second
	searchTimeout    = 2 * time.Second   // covers a new connection and one response, which take four round trips
	findTimeout      = 2 * searchTimeout // timeout of peer.MsgFind; doubled because the other node calls back
	maxEndpoints     = peer.MaxNodes     // max addresses tried in one search
	logWaitAfter     = 5 * time.Second   // how long a node waits for a leader before it logs the reason
	logWaitInterval  = 30 * time.Second
)

// endpoint is an address at which a node may be reachable. If node is empty, any member is accepted at the address.
type endpoint struct {
	node id.Node
	addr string
}

// Discovery finds the current addresses of the other members, and responds to their discovery requests.
type Discovery struct {
	env           *base.Env
	view          *view.View
	peers         *peer.Peers
	authorizer    *roster.Authorizer
	configuration *raftguard.ConfigurationGuard
	hints         []string
	waitReason    atomic.Pointer[string] // the result of WaitReason; may be nil
}

// NewDiscovery returns a Discovery and registers it as the handler of peer.MsgFind. hints are additional addresses at
// which to look for members.
func NewDiscovery(env *base.Env, v *view.View, peers *peer.Peers, authorizer *roster.Authorizer, c *raftguard.ConfigurationGuard, hints []string) *Discovery {
	s := &Discovery{env: env, view: v, peers: peers, authorizer: authorizer, configuration: c, hints: hints}
	peers.Handle(peer.MsgFind, s.serveDiscoveryRequest)
	return s
}

// WaitReason returns the last search's explanation of why there is no leader, with advice for the operator. It
// returns "" if a leader is known or there is no explanation yet.
func (s *Discovery) WaitReason() string {
	if _, _, known := s.view.Leader(); !known {
		if reason := s.waitReason.Load(); reason != nil {
			return *reason
		}
	}
	return ""
}

// Run looks for the other members while this node knows no leader, until ctx ends. serving reports
// whether the node serves its users.
//
// The leader cannot reach a node that has restarted at a new address, and if all nodes have moved, there is no leader
// at all. This node therefore sends its address to the other nodes and asks for the addresses that they know. It
// starts from its address book and the hints.
//
// The search also tells this node whether it was removed, because the other nodes refuse connections from a removed
// node. Without the search, a node that is missing from the latest raft configuration would wait silently forever.
func (s *Discovery) Run(ctx context.Context, serving func() bool) {
	timer := time.NewTimer(firstSearchDelay)
	defer timer.Stop()
	began := s.env.Clock.Boot()
	var explained string
	var explainedAt time.Duration
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			timer.Reset(searchEvery)
		}
		now := s.env.Clock.Boot()
		if _, _, known := s.view.Leader(); known || s.view.DiskStall() > 0 { // a search would blame the other nodes for a stall
			began, explained = now, ""
			s.waitReason.Store(nil)
			if serving() { // a serving node has an up-to-date member list
				s.authorizer.RecheckAcceptedPeers()
			}
			continue
		}
		answers, learned := s.searchOnce(ctx)
		if learned {
			timer.Reset(firstSearchDelay) // retry soon, because the other nodes may also be learning addresses
		}
		if _, _, known := s.view.Leader(); known || ctx.Err() != nil || now-began < logWaitAfter {
			continue
		}
		reason := s.explainNoLeader(answers) + s.ownAddressAdvice(answers)
		s.waitReason.Store(&reason)
		if (reason != explained || now-explainedAt >= logWaitInterval) && !s.env.Removed.IsSet() {
			s.env.Log.Log(s.noLeaderLogLevel(answers, now-began), "this node waits for a leader: "+reason)
			explained, explainedAt = reason, now
		}
	}
}

// searchOnce asks all members that it can find for the addresses that they know. It returns
// their answers, and whether this node has learned an address.
func (s *Discovery) searchOnce(ctx context.Context) (answers []discoveryResponse, learned bool) {
	var endpoints []endpoint
	for _, server := range s.view.Servers() {
		for _, addr := range s.peers.Addresses(id.Node(server.ID)) { // including this node's old addresses, which another member may have taken over
			if addr != s.env.Peer {
				endpoints = append(endpoints, endpoint{id.Node(server.ID), addr})
			}
		}
	}
	for _, hint := range s.hints {
		if hint != s.env.Peer {
			endpoints = append(endpoints, endpoint{"", hint})
		}
	}
	tried, answered := map[endpoint]bool{}, map[id.Node]bool{}
	for len(endpoints) > 0 && len(tried) < maxEndpoints {
		for _, p := range endpoints {
			tried[p] = true
		}
		found := base.ParallelMap(endpoints, func(p endpoint) discoveryResponse { return s.queryEndpoint(ctx, p) })
		endpoints = nil
		for _, f := range found {
			if f.err == nil {
				answered[f.node] = true
			}
			learned = learned || f.moved
		}
		for _, f := range found {
			answers = append(answers, f)
			for _, p := range f.members {
				if p.node != s.env.Self && !answered[p.node] && !tried[p] && !slices.Contains(endpoints, p) {
					endpoints = append(endpoints, p)
				}
			}
		}
	}
	return answers, learned
}

// queryEndpoint sends this node's address to the node at p, and returns that node's response with the addresses that
// it knows.
func (s *Discovery) queryEndpoint(ctx context.Context, p endpoint) discoveryResponse {
	w := discoveryResponse{endpoint: p}
	node, err := s.identifyMember(ctx, p)
	if err != nil {
		w.err = err
		return w
	}
	w.node, w.moved = node, s.peers.RecordAddress(node, p.addr)
	s.authorizer.Accept(node)
	answer, err := s.sendDiscoveryRequest(ctx, node)
	if err == nil {
		err = peer.Decode(answer, &w)
	}
	if err != nil {
		w.err = err
		return w
	}
	for _, m := range w.members {
		s.authorizer.Accept(m.node)
	}
	if w.duplicateAddr != "" {
		s.env.Halt(base.TwinError{Addr: w.duplicateAddr})
	}
	return w
}

var errOwnAddress = errors.New("that is the address of this node")

// identifyMember returns the member that responds at p. It may not be the expected member, because nodes can take
// over each other's addresses.
func (s *Discovery) identifyMember(ctx context.Context, p endpoint) (id.Node, error) {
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

// sendDiscoveryRequest sends peer.MsgFind to a node. It first requests a status report, which has a shorter timeout,
// so that a dead address does not delay the search for long.
func (s *Discovery) sendDiscoveryRequest(ctx context.Context, node id.Node) ([]byte, error) {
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

// discoveryResponse is the response to peer.MsgFind, together with the caller's local record of the query.
type discoveryResponse struct {
	endpoint                     // the node that was queried
	err               error      // the error, if the node did not respond
	moved             bool       // the responder was not previously known to be at this address
	name              string     // the responder's name
	callerUnreachable bool       // the responder cannot connect back to the caller
	duplicateAddr     string     // address of another process that runs with the caller's key; empty if there is none
	addrOwner         string     // name of the node that still has the caller's address in raft's configuration
	leader            string     // name of the leader known to the responder; empty if none
	members           []endpoint // the members' addresses as known to the responder
}

// Serialize implements wire.Serializable.
func (r *discoveryResponse) Serialize(x *wire.Coder) {
	wire.String(x, &r.name, member.MaxName)
	x.Bool(&r.callerUnreachable)
	wire.String(x, &r.duplicateAddr, member.MaxAddr)
	wire.String(x, &r.addrOwner, member.MaxName)
	wire.String(x, &r.leader, member.MaxName)
	wire.List(x, &r.members, maxEndpoints, func(x *wire.Coder, p *endpoint) {
		wire.String(x, &p.node, peer.MaxFingerprint)
		wire.String(x, &p.addr, member.MaxAddr)
	})
}

// serveDiscoveryRequest handles peer.MsgFind, in which another node announces its address. It accepts a new address
// only if the calling process responds at that address, and no other process with the caller's key responds at the
// old address.
func (s *Discovery) serveDiscoveryRequest(ctx context.Context, node id.Node, payload []byte) ([]byte, error) {
	d := wire.NewDecoder(payload)
	process, addr := d.Uint(), d.String(member.MaxAddr)
	if d.Err() != nil {
		return nil, d.Err()
	}
	known := s.peers.Address(node)
	w := discoveryResponse{name: s.env.Name}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	var before uint64
	var asking sync.WaitGroup
	if known != "" && known != addr {
		asking.Go(func() { before = s.peers.FetchProcessID(ctx, node, known) })
	}
	here := s.peers.FetchProcessID(ctx, node, addr)
	defer time.AfterFunc(base.RPCTimeout, cancel).Stop() // wait only briefly for the old address, which is probably dead
	asking.Wait()
	switch {
	case here == 0:
		w.callerUnreachable = true
	case here != process:
		w.duplicateAddr = addr
	case before != 0 && before != process:
		w.duplicateAddr = known
	default:
		s.peers.RecordAddress(node, addr)
	}
	if leader, _, ok := s.view.Leader(); ok {
		w.leader = s.view.NameOf(leader)
	}
	if !s.view.IsServer(node) {
		for _, server := range s.view.Servers() {
			if string(server.Address) == addr {
				w.addrOwner = s.view.NameOf(id.Node(server.ID))
			}
		}
	}
	for _, m := range s.view.Nodes() { // without a snapshot, the state is empty until there is a leader
		if m != node && !s.view.IsRemoved(m) && len(w.members) < maxEndpoints {
			w.members = append(w.members, endpoint{m, s.peers.Address(m)})
		}
	}
	return peer.Encode(&w), nil
}

// respondingNodes returns the nodes that responded, including this node, and whether they form a majority of the
// voters.
func (s *Discovery) respondingNodes(answers []discoveryResponse) (answered map[id.Node]bool, majority bool) {
	answered = map[id.Node]bool{s.env.Self: true}
	for _, w := range answers {
		answered[w.node] = answered[w.node] || w.err == nil
	}
	voters := s.view.Voters()
	missing := slices.DeleteFunc(slices.Clone(voters), func(v id.Node) bool { return answered[v] })
	return answered, len(voters)-len(missing) > len(voters)/2
}

// noLeaderLogLevel returns the log level for the message that this node is waiting for a leader. The level is Error if
// the wait has lasted logWaitInterval, or if a node that was serving cannot reach a majority. Otherwise it is Warn.
func (s *Discovery) noLeaderLogLevel(answers []discoveryResponse, waited time.Duration) hclog.Level {
	_, majority := s.respondingNodes(answers)
	if waited >= logWaitInterval || (!majority && s.env.Ready.IsSet()) {
		return hclog.Error
	}
	return hclog.Warn
}

// explainNoLeader describes why this node has no leader. The result is phrased to complete a sentence in the log.
func (s *Discovery) explainNoLeader(answers []discoveryResponse) string {
	if s.configuration.CheckNotStale() != nil {
		return "it has lost a membership change, so it does not stand for election. " + raftguard.StaleConfigurationAdvice
	}
	answered, majority := s.respondingNodes(answers)
	var up []string
	var failed []discoveryResponse
	for _, w := range answers {
		switch {
		case w.err != nil && answered[w.node]: // the node responded at another address
		case errors.Is(w.err, transport.ErrUnknownPeer) && w.node != "" && !majority:
			return fmt.Sprintf("%[1]s runs, and does not know this node, because it has missed a membership change. Start %[1]s again with %[2]s in its --peers or --join",
				s.view.NameOf(w.node), s.env.Peer)
		case w.err != nil:
			failed = append(failed, w)
		case w.callerUnreachable:
			return w.name + " cannot reach it at " + s.env.Peer
		case w.addrOwner != "":
			return fmt.Sprintf("its address, %s, still belongs to %s, which has to leave first", s.env.Peer, w.addrOwner)
		case w.leader != "":
			return w.leader + " leads and has not contacted this node yet"
		default:
			up = append(up, w.name)
		}
	}
	slices.Sort(up)
	up, silent := slices.Compact(up), describeUnresponsive(failed, s.view.NameOf)
	const (
		addPeer   = "add a running node's --peer to --peers or --join"
		startThem = ". Start them. If they have moved or were replaced, " + addPeer
	)
	switch {
	case len(up) == 0 && len(silent) == 0:
		return "it knows no other node. If it was started for the first time, another node will contact it; else " + addPeer
	case len(up) == 0:
		return "no other node answers: " + strings.Join(silent, ", ") + startThem
	case majority && s.configuration.IsLostByPeer():
		return "another node has lost a membership change, so it does not stand for election. " + raftguard.StaleConfigurationAdvice
	case majority || len(silent) == 0:
		return strings.Join(up, ", ") + " answer, and no node leads yet"
	}
	return "too few nodes are up for a majority. There is no answer from " + strings.Join(silent, ", ") + startThem
}

// ownAddressAdvice returns extra advice for the operator if this node reached itself when it dialed another member's
// address. Otherwise it returns "".
func (s *Discovery) ownAddressAdvice(answers []discoveryResponse) string {
	for _, w := range answers {
		if errors.Is(w.err, errOwnAddress) && w.node != "" && w.node != s.env.Self {
			return fmt.Sprintf(". This node gives %s as its address, and answers at %s. If it has moved there, start it with --advertise-peer %[2]s", s.env.Peer, w.addr)
		}
	}
	return ""
}

// describeUnresponsive lists the members that did not respond, followed by any other addresses from Config.Hints that
// failed. Each hint address is listed with its error, because the address may be mistyped. Errors of members are
// omitted, because they are logged elsewhere.
func describeUnresponsive(failed []discoveryResponse, nameOf func(id.Node) string) []string {
	var members, hints []string
	for _, w := range failed {
		if w.node != "" && errors.As(w.err, new(*net.DNSError)) {
			members = append(members, nameOf(w.node)+" at "+w.addr+" (that name does not resolve)")
		} else if w.node != "" {
			members = append(members, nameOf(w.node)+" at "+w.addr)
		} else if !slices.ContainsFunc(failed, func(m discoveryResponse) bool { return m.node != "" && m.addr == w.addr }) {
			hints = append(hints, fmt.Sprintf("%s (%v)", w.addr, w.err))
		}
	}
	slices.Sort(members)
	slices.Sort(hints)
	return slices.Compact(append(members, hints...))
}
