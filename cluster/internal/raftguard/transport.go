package raftguard

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/raftlog"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
	"moniker/transport"
)

// Proto is the name of raft's protocol in the TLS handshake.
const Proto = "moniker-raft/2"

// maxAppendBytes limits the entries of one append, which must arrive within the transport's timeout.
// It is what the batcher has in flight, so it only slows down a follower that catches up.
const maxAppendBytes = base.MaxInFlight * base.BundleBytes

// maxPool is how many idle connections raft keeps to each node.
const maxPool = 4

// Directory finds other nodes. peer.Peers is one.
type Directory interface {
	Address(id.Node) string
	Dial(ctx context.Context, proto string, node id.Node) (*transport.Conn, error)
}

// Transport is raft's own network transport with the guards around it.
type Transport struct {
	*raft.NetworkTransport
	timing     *timing.Timing
	inbox      *inbox
	callers    *callers
	heartbeats *heartbeats
	backoff    *appendBackoff
	moves      *readdressing
	news       *commitNews
	term       func() uint64 // this node's current term
	mayLead    func() error  // see Configuration
}

// NewTransport returns a transport that accepts connections from layer. layer.Greet must be set.
func NewTransport(env *base.Env, v *view.View, speed *timing.Timing, c *Configuration, layer *transport.Layer, nodes Directory) *Transport {
	log := raftlog.New(env, "raft-net")
	accepted := &callers{left: base.NewSignal(), open: map[id.Node]int{}}
	net := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:                  &streamLayer{Layer: layer, ctx: env.Stopped(), dial: nodes.Dial, advertised: advertised(env.Peer), callers: accepted},
		ServerAddressProvider:   provider{nodes.Address},
		MaxPool:                 maxPool,
		MaxRPCsInFlight:         1, // the default of 2 turns on pipelining, which can deadlock and make Shutdown hang (hashicorp/raft#612)
		Timeout:                 5 * time.Second,
		Logger:                  log,
		MsgpackUseNewTimeFormat: true,
	})
	t := &Transport{
		NetworkTransport: net, timing: speed, term: v.Term, mayLead: c.MayLead, callers: accepted,
		heartbeats: &heartbeats{contact: speed.Contact, to: map[raft.ServerID]*heartbeat{}},
		moves:      newReaddressing(),
		backoff: newAppendBackoff(env.Stopped(), func(to raft.ServerID, term uint64) bool {
			return v.LeadsIn(term) && v.IsServer(id.Node(to))
		}),
		inbox: &inbox{
			network: net.Consumer(), raft: make(chan raft.RPC), own: make(chan func()), servers: v.Servers, log: log,
			lostLeader: v.LostLeader, halt: env.Halt, timing: speed, snapshots: newSnapshotLock(),
			applied: func() uint64 { return v.Raft().AppliedIndex() },
		},
	}
	t.news = newCommitNews(v.CommitIndex, func(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) {
		_ = t.sendInTerm(id, to, args, new(raft.AppendEntriesResponse)) // raft sends it again after CommitTimeout
	})
	return t
}

// Run passes the requests of other nodes to raft until ctx ends. Raft must have started.
func (t *Transport) Run(ctx context.Context) { t.inbox.run(ctx) }

// Committed must be called after entries were committed. It does not block.
func (t *Transport) Committed() { t.news.committed() }

// BeginMove must be called before the leader gives a follower another address in raft's configuration,
// and end afterwards. Earlier changes must be committed, because the follower confirms nothing meanwhile.
func (t *Transport) BeginMove(ctx context.Context, follower id.Node, to string) (end func()) {
	return t.moves.begin(ctx, raft.ServerID(follower), raft.ServerAddress(to))
}

// Shutdown stops raft and closes the transport.
func (t *Transport) Shutdown(r *raft.Raft) error {
	t.CloseStreams() // Close alone leaves pooled connections open
	err := r.Shutdown().Error()
	t.news.close()
	return errors.Join(err, t.Close())
}

// Consumer implements raft.Transport.
func (t *Transport) Consumer() <-chan raft.RPC { return t.inbox.raft }

// SetHeartbeatHandler implements raft.Transport. It does nothing, so heartbeats go through the main
// loop. On the fast path a heartbeat can overtake that loop, and replicas diverge (hashicorp/raft#695).
func (*Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntries implements raft.Transport. It limits the commit index in the message to
// the entries that the message is about: the one before it and those in it. A follower
// (raft v1.7.3, appendEntries) applies that index to its whole log. With a higher index, a
// former leader could apply entries at the end of its log that were never committed.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := t.mayLead(); err != nil {
		return err
	}
	if isHeartbeat(args) {
		return t.heartbeats.send(id, args, resp, func(resp *raft.AppendEntriesResponse) error {
			err := t.NetworkTransport.AppendEntries(id, target, args, resp)
			if err == nil {
				t.backoff.end(id)
			}
			return err
		})
	}
	args.Entries = firstEntries(args.Entries, maxAppendBytes) // raft reads from args how far it got
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries)))
	done := t.news.appending(id, target, args)
	err := t.moves.append(id, target, func() error { return t.sendInTerm(id, target, args, resp) })
	done(err == nil && resp.Success)
	if err != nil {
		t.backoff.wait(id, args.Term)
	}
	return err
}

// firstEntries returns as many entries as have at most limit bytes, and at least one.
func firstEntries(entries []*raft.Log, limit int) []*raft.Log {
	for i, e := range entries {
		limit -= len(e.Data)
		if limit < 0 {
			return entries[:max(i, 1)]
		}
	}
	return entries
}

// InstallSnapshot implements raft.Transport. After a failure it waits like an append, see appendBackoff.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if err := t.mayLead(); err != nil {
		return err
	}
	err := t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
	if err != nil {
		t.backoff.wait(id, args.Term)
	}
	return err
}

var errTermOver = errors.New("the term of this message is over")

// sendInTerm sends an append, unless this node has seen a later term. The append may then have the
// commit index of a later leader, and a follower that is still in the old term would apply entries
// that were never committed. Raft raises its term before it takes anything from a later leader, so
// it is enough to look at the term after the message was put together.
func (t *Transport) sendInTerm(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.term() > args.Term {
		return errTermOver
	}
	return t.NetworkTransport.AppendEntries(id, target, args, resp)
}
