package cluster

import (
	"context"
	"errors"
	"math"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/transport"
)

const (
	raftProto = "moniker-raft/2"
	logCache  = 512

	fastTimeout = 300 * time.Millisecond // how long followers of a fast cluster wait for a heartbeat, and candidates for votes
)

// raftConfig returns raft's settings. DESIGN.md has the reasons for the timeouts.
func raftConfig(self id.Node, log hclog.Logger) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(self)
	c.Logger = log
	c.HeartbeatTimeout = fastTimeout
	c.ElectionTimeout = fastTimeout
	c.LeaderLeaseTimeout = 250 * time.Millisecond
	c.CommitTimeout = 100 * time.Millisecond // commitNews is faster
	c.MaxAppendEntries = 64
	c.SnapshotThreshold = math.MaxUint64 // takeSnapshots decides
	c.TrailingLogs = 1                   // the store keeps more: the log since the oldest snapshot
	c.ShutdownOnRemove = false
	c.PreVoteDisabled = false
	c.BatchApplyCh = false // leadership puts commands into batches itself
	return c
}

// raftTransport is raft's own network transport without its fast path for heartbeats. With
// it, a heartbeat can overtake raft's main loop, and replicas diverge
// (hashicorp/raft#695).
type raftTransport struct {
	*raft.NetworkTransport
	heartbeats   *heartbeats
	absences     *absences
	readdressing *readdressing
	news         *commitNews
	term         func() uint64 // this node's current term
}

// SetHeartbeatHandler implements raft.Transport. It does nothing, so heartbeats go through
// the main loop.
func (*raftTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// dialer connects to an address. The node with the id want must answer there; if want is
// empty, any node may.
type dialer func(ctx context.Context, proto, addr, want string) (*transport.Conn, error)

func newRaftTransport(ctx context.Context, dial dialer, layer *transport.Layer, addr string, log hclog.Logger, address func(id.Node) string, commitIndex, term func() uint64, p *pace, a *absences) *raftTransport {
	stream := &streamLayer{Layer: layer, ctx: ctx, dial: dial, advertised: advertised(addr)}
	net := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:                  stream,
		ServerAddressProvider:   provider{address},
		MaxPool:                 4,
		MaxRPCsInFlight:         1, // the default of 2 turns on pipelining, which can deadlock and make Shutdown hang (hashicorp/raft#612)
		Timeout:                 5 * time.Second,
		Logger:                  log,
		MsgpackUseNewTimeFormat: true,
	})
	t := &raftTransport{
		NetworkTransport: net, term: term, heartbeats: &heartbeats{pace: p, to: map[raft.ServerID]*heartbeat{}},
		readdressing: &readdressing{followers: map[raft.ServerID]*confirming{}}, absences: a,
	}
	t.news = newCommitNews(commitIndex, func(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) {
		_ = t.sendInTerm(id, to, args, new(raft.AppendEntriesResponse)) // raft tells it again after CommitTimeout
	})
	return t
}

// provider tells raft the current address of a server, and which node must answer there.
type provider struct{ address func(id.Node) string }

// ServerAddr implements raft.ServerAddressProvider.
func (p provider) ServerAddr(server raft.ServerID) (raft.ServerAddress, error) {
	addr := p.address(id.Node(server))
	if addr == "" {
		return "", errUnknownServer
	}
	return raft.ServerAddress(string(server) + "@" + addr), nil
}

// streamLayer provides the node's port to raft.
type streamLayer struct {
	*transport.Layer
	ctx        context.Context // ends with the node, so that no dial delays its shutdown
	dial       dialer
	advertised advertised
}

// Dial implements raft.StreamLayer. The address may begin with the id of the node that
// must answer. So if another member has taken over an address, Dial returns an error, and
// the wrong node cannot vote.
func (l *streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	want, addr, ok := strings.Cut(string(address), "@")
	if !ok {
		want, addr = "", string(address)
	}
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	conn, err := l.dial(ctx, raftProto, addr, want)
	if err != nil {
		return nil, err
	}
	if err := l.Greet(ctx, conn); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// Addr implements net.Listener. Raft tells other nodes this address.
func (l *streamLayer) Addr() net.Addr { return l.advertised }

// advertised is the address at which other nodes reach this one.
type advertised string

// Network implements net.Addr.
func (advertised) Network() string { return "tcp" }

func (a advertised) String() string { return string(a) }

// AppendEntries implements raft.Transport. It limits the commit index in the message to
// the entries that the message is about: the one before it and those in it. A follower
// (raft v1.7.3, appendEntries) applies that index to its whole log. With a higher index, a
// former leader could apply entries at the end of its log that were never committed.
func (t *raftTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		return t.heartbeats.send(id, args, resp, func(resp *raft.AppendEntriesResponse) error {
			err := t.NetworkTransport.AppendEntries(id, target, args, resp)
			if err == nil {
				t.absences.end(id)
			}
			return err
		})
	}
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries)))
	done := t.news.appending(id, target, args)
	err := t.readdressing.append(id, target, func() error { return t.sendInTerm(id, target, args, resp) })
	done(err == nil && resp.Success)
	if err != nil {
		t.absences.wait(id, args.Term)
	}
	return err
}

var errTermOver = errors.New("the term of this message is over")

// sendInTerm sends an append, unless this node has seen a later term. The append may then have the
// commit index of a later leader, and a follower that is still in the old term would apply entries
// that were never committed. Raft raises its term before it takes anything from a later leader, so
// it is enough to look at the term after the message was put together.
func (t *raftTransport) sendInTerm(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.term() > args.Term {
		return errTermOver
	}
	return t.NetworkTransport.AppendEntries(id, target, args, resp)
}
