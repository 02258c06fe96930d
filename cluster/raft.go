package cluster

import (
	"context"
	"errors"
	"io"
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

	// maxAppendBytes limits the entries of one append, which must arrive within the transport's timeout.
	// It is what the batcher has in flight, so it only slows down a follower that catches up.
	maxAppendBytes = maxInFlight * bundleBytes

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
	inbox        *inbox
	heartbeats   *heartbeats
	absences     *absences
	readdressing *readdressing
	news         *commitNews
	term         func() uint64 // this node's current term
	mayLead      func() error  // see configuration
}

// SetHeartbeatHandler implements raft.Transport. It does nothing, so heartbeats go through
// the main loop.
func (*raftTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// newRaftTransport puts the transport together. The node's raft does not exist yet.
func (n *Node) newRaftTransport(layer *transport.Layer, log hclog.Logger) *raftTransport {
	stream := &streamLayer{Layer: layer, ctx: n.stopped, addresses: n.addresses, advertised: advertised(n.config.Peer)}
	net := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:                  stream,
		ServerAddressProvider:   provider{n.address},
		MaxPool:                 4,
		MaxRPCsInFlight:         1, // the default of 2 turns on pipelining, which can deadlock and make Shutdown hang (hashicorp/raft#612)
		Timeout:                 5 * time.Second,
		Logger:                  log,
		MsgpackUseNewTimeFormat: true,
	})
	t := &raftTransport{
		NetworkTransport: net, term: n.term, mayLead: n.configuration.mayLead,
		heartbeats:   &heartbeats{pace: n.pace, to: map[raft.ServerID]*heartbeat{}},
		readdressing: &readdressing{followers: map[raft.ServerID]*confirming{}},
		absences:     newAbsences(n.stopped, n.replicates),
		inbox: &inbox{
			network: net.Consumer(), raft: make(chan raft.RPC), servers: n.servers, log: log,
			applied: func() uint64 { return n.raft.AppliedIndex() },
		},
	}
	t.news = newCommitNews(n.commitIndex, func(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) {
		_ = t.sendInTerm(id, to, args, new(raft.AppendEntriesResponse)) // raft tells it again after CommitTimeout
	})
	return t
}

// provider gives raft the id of a server and its address. Raft keeps idle connections under that
// text, so it uses none to an address that the server has left.
type provider struct{ address func(id.Node) string }

// ServerAddr implements raft.ServerAddressProvider.
func (p provider) ServerAddr(server raft.ServerID) (raft.ServerAddress, error) {
	return raft.ServerAddress(string(server) + "@" + p.address(id.Node(server))), nil
}

// streamLayer provides the node's port to raft.
type streamLayer struct {
	*transport.Layer
	ctx        context.Context // ends with the node, so that no dial delays its shutdown
	addresses  *addressBook
	advertised advertised
}

// Dial implements raft.StreamLayer. The address begins with the id of the node that must answer,
// see provider. So if another member has taken over an address, the wrong node cannot vote.
func (l *streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	node, _, _ := strings.Cut(string(address), "@")
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	conn, err := l.addresses.dial(ctx, raftProto, id.Node(node))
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
	if err := t.mayLead(); err != nil {
		return err
	}
	if isHeartbeat(args) {
		return t.heartbeats.send(id, args, resp, func(resp *raft.AppendEntriesResponse) error {
			err := t.NetworkTransport.AppendEntries(id, target, args, resp)
			if err == nil {
				t.absences.end(id)
			}
			return err
		})
	}
	args.Entries = firstEntries(args.Entries, maxAppendBytes) // raft reads from args how far it got
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries)))
	done := t.news.appending(id, target, args)
	err := t.readdressing.append(id, target, func() error { return t.sendInTerm(id, target, args, resp) })
	done(err == nil && resp.Success)
	if err != nil {
		t.absences.wait(id, args.Term)
	}
	return err
}

// firstEntries returns as many entries as have at most limit bytes, and at least one.
func firstEntries(entries []*raft.Log, limit int) []*raft.Log {
	for i, e := range entries {
		if limit -= len(e.Data); limit < 0 {
			return entries[:max(i, 1)]
		}
	}
	return entries
}

// InstallSnapshot implements raft.Transport. After a failure it waits like an append, see absences.
func (t *raftTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if err := t.mayLead(); err != nil {
		return err
	}
	err := t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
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
