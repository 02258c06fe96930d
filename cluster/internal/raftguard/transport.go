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

// Proto is the name of raft's protocol in the TLS handshake. Both sides use a transport.RepeatConn, because a heartbeat
// and its response take several hundred bytes, but each equals the one before it while the cluster is idle.
const Proto = "moniker-raft/3"

// maxAppendBytes limits the size of one append, so that the append arrives within the transport's timeout. The
// batcher never has more than this many bytes in flight, so the limit affects only a follower that is catching up.
const maxAppendBytes = base.MaxInFlight * base.MaxBundleBytes

// maxPool is how many idle connections raft keeps to each node.
const maxPool = 4

// PeerDialer looks up and dials other nodes. peer.Peers implements it.
type PeerDialer interface {
	Address(id.Node) string
	Dial(ctx context.Context, proto string, node id.Node) (*transport.Conn, error)
}

// Transport wraps raft.NetworkTransport with this package's guards.
type Transport struct {
	*raft.NetworkTransport
	timing         *timing.Timing
	disk           diskGate
	silences       silenceLimit
	inbox          *inbox
	inbound        *inboundConns
	heartbeats     *heartbeatSender
	emptyAppends   emptyAppendCache
	backoff        *appendBackoff
	addressChanges *addressChangeGuard
	notifier       *commitNotifier
	term           func() uint64 // this node's current term
	mayLead        func() error  // see ConfigurationGuard.CheckNotStale
}

// NewTransport returns a transport that accepts connections from layer. layer.Greet must be set.
func NewTransport(env *base.Env, v *view.View, speed *timing.Timing, c *ConfigurationGuard, layer *transport.Layer, nodes PeerDialer) *Transport {
	log := raftlog.New(env, "raft-net")
	accepted := &inboundConns{disconnected: base.NewSignal(), open: map[id.Node]int{}}
	disk := diskGate{env.Stopped(), v.DiskStall}
	net := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:                  &streamLayer{Layer: layer, ctx: env.Stopped(), dial: nodes.Dial, advertised: advertisedAddr(env.Peer), inbound: accepted, disk: disk},
		ServerAddressProvider:   addressProvider{nodes.Address},
		MaxPool:                 maxPool,
		MaxRPCsInFlight:         1, // the default of 2 turns on pipelining, which can deadlock and make Shutdown hang (hashicorp/raft#612)
		Timeout:                 5 * time.Second,
		Logger:                  log,
		MsgpackUseNewTimeFormat: true,
	})
	t := &Transport{
		NetworkTransport: net, timing: speed, term: v.Term, mayLead: c.CheckNotStale, inbound: accepted, disk: disk,
		heartbeats:     newHeartbeatSender(env.Stopped(), speed.ContactTimeout),
		addressChanges: newAddressChangeGuard(),
		backoff: newAppendBackoff(env.Stopped(), func(to raft.ServerID, term uint64) bool {
			return v.IsLeaderInTerm(term) && v.IsServer(id.Node(to))
		}),
		inbox: &inbox{
			network: net.Consumer(), raft: make(chan raft.RPC), localWork: make(chan func()), servers: v.Servers, log: log,
			timedOutLeader: v.TimedOutLeader, halt: env.Halt, timing: speed, snapshots: newSnapshotLock(),
			term: v.Term, applied: func() uint64 { return v.Raft().AppliedIndex() },
		},
	}
	t.notifier = newCommitNotifier(v.CommitIndex, func(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) {
		_ = t.sendIfTermCurrent(id, to, args, new(raft.AppendEntriesResponse)) // on failure, raft sends the commit index itself after CommitTimeout
	})
	return t
}

// Run passes the requests of other nodes to raft until ctx ends. Raft must have started.
func (t *Transport) Run(ctx context.Context) { t.inbox.run(ctx) }

// OnCommitted must be called after entries were committed. It does not block.
func (t *Transport) OnCommitted() { t.notifier.onCommitted() }

// BeginAddressChange must be called before the leader changes a follower's address in raft's configuration. The
// caller must call end afterwards. Earlier configuration changes must already be committed, because appends to the
// follower's old address fail in the meantime.
func (t *Transport) BeginAddressChange(ctx context.Context, follower id.Node, to string) (end func()) {
	return t.addressChanges.beginChange(ctx, raft.ServerID(follower), raft.ServerAddress(to))
}

// Shutdown stops raft and closes the transport.
func (t *Transport) Shutdown(r *raft.Raft) error {
	t.CloseStreams() // Close alone leaves pooled connections open
	err := r.Shutdown().Error()
	t.notifier.close()
	return errors.Join(err, t.Close())
}

// Consumer implements raft.Transport.
func (t *Transport) Consumer() <-chan raft.RPC { return t.inbox.raft }

// SetHeartbeatHandler implements raft.Transport. It does nothing, so heartbeats go through the main
// loop. On the fast path a heartbeat can overtake that loop, and replicas diverge (hashicorp/raft#695).
func (*Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntries implements raft.Transport. It caps the commit index at the request's last entry, or at PrevLogEntry
// if the request has no entries. A follower (raft v1.7.3, appendEntries) applies the commit index to its whole log.
// Without the cap, a former leader could apply entries at the end of its log that were never committed.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	t.waitWhileStalled(args.Term)
	if err := t.mayLead(); err != nil {
		return err
	}
	if isHeartbeat(args) {
		return t.heartbeats.send(id, args, resp, func(resp *raft.AppendEntriesResponse) error {
			err := t.NetworkTransport.AppendEntries(id, target, args, resp)
			if err == nil {
				t.backoff.markReachable(id)
			}
			if err != nil || !resp.Success {
				t.emptyAppends.forget(id)
			}
			return err
		})
	}
	args.Entries = limitEntriesBySize(args.Entries, maxAppendBytes) // modified in place, because raft reads args to see which entries were sent
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, args.PrevLogEntry+uint64(len(args.Entries)))
	done := t.notifier.beginAppend(id, target, args)
	err := t.addressChanges.guardAppend(id, target, func() error {
		return t.emptyAppends.send(id, args, resp, func() error { return t.sendIfTermCurrent(id, target, args, resp) })
	})
	done(err == nil && resp.Success)
	if err != nil {
		t.backoff.waitForFollower(id, args.Term)
	}
	return err
}

// limitEntriesBySize returns the longest prefix of entries that fits in limit bytes. It always includes the first
// entry.
func limitEntriesBySize(entries []*raft.Log, limit int) []*raft.Log {
	for i, e := range entries {
		limit -= len(e.Data)
		if limit < 0 {
			return entries[:max(i, 1)]
		}
	}
	return entries
}

// InstallSnapshot implements raft.Transport. After a failure, it blocks until the follower is reachable again. See
// appendBackoff.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if err := t.mayLead(); err != nil {
		return err
	}
	err := t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
	if err != nil {
		t.backoff.waitForFollower(id, args.Term)
	}
	return err
}

var errTermOver = errors.New("the term of this message is over")

// sendIfTermCurrent sends an append only if this node is still in the append's term. An append from a past term may
// carry a newer leader's commit index. A follower still in the past term would then apply entries that were never
// committed. One check after the request was built is enough, because raft raises its term before it accepts anything
// from a newer leader.
func (t *Transport) sendIfTermCurrent(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.term() > args.Term {
		return errTermOver
	}
	return t.NetworkTransport.AppendEntries(id, target, args, resp)
}
