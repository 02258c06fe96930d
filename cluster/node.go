package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/archiver"
	"moniker/cluster/internal/base"
	"moniker/cluster/internal/failover"
	"moniker/cluster/internal/incarnation"
	"moniker/cluster/internal/integrity"
	"moniker/cluster/internal/join"
	"moniker/cluster/internal/leader"
	"moniker/cluster/internal/membership"
	"moniker/cluster/internal/outbox"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/raftguard"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/retention"
	"moniker/cluster/internal/roster"
	"moniker/cluster/internal/scrub"
	"moniker/cluster/internal/secrets"
	"moniker/cluster/internal/survey"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/transport"
)

// shutdownTimeout is how long Run waits for the node's components to stop.
const shutdownTimeout = 5 * time.Second

// stallAfter is how long a store operation may take before the disk counts as stalled. The limit is longer in a
// cluster that is always slow, because another leader would be no faster.
const stallAfter = 1500 * time.Millisecond

// Node is one node of a cluster. It wires the components together, starts them and stops them. Its methods are safe
// for concurrent use.
type Node struct {
	env                *base.Env
	store              *store.Store
	port               *transport.Port
	snapshotsInstalled atomic.Int64 // number of snapshots installed from a leader

	// Local state and storage.
	machine       *replica.Machine
	view          *view.View
	timing        *timing.Timing
	configuration *raftguard.ConfigurationGuard
	witness       *integrity.Witness
	archiver      *archiver.Archiver
	snapshots     *replica.SnapshotPacer
	scrubber      *scrub.Scrubber
	disk          *survey.DiskMonitor
	backupFailure func() (cause string, retryIn time.Duration) // may be nil
	pushReport    atomic.Pointer[func() PushReport]            // nil until ReportPush

	// Communication with other nodes.
	peers         *peer.Peers
	authorizer    *roster.Authorizer
	trans         *raftguard.Transport
	timeouts      *raftguard.TimeoutTuner
	failover      *failover.Watcher
	otherClusters *survey.Observer
	survey        *survey.Survey
	divergence    *integrity.DivergenceChecker

	// The command path, from a seat to the leader's log.
	seats         *incarnation.Seats
	renewer       *incarnation.Renewer
	health        *incarnation.HealthMonitor
	stream        *outbox.Stream
	forwarder     *leader.Forwarder
	leadership    *leader.Leadership
	reader        *leader.Reader
	handover      *leader.Handover
	reachability  *leader.ReachabilityMonitor
	expirer       *retention.Expirer
	erasedCounter *retention.ErasedCounter

	// Membership.
	secrets    *secrets.Syncer
	readiness  *join.Readiness
	reconciler *membership.Reconciler
	removal    *membership.RemovalWatcher
	discovery  *membership.Discovery
	upgrade    membership.Upgrade
}

// New opens the port for other nodes and starts raft on the store. The node serves nothing
// until Run is called.
func New(c Config) (*Node, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if err := archiver.CheckNotAhead(c.Archive, c.Store.Log, c.Store.Snapshots); err != nil {
		return nil, err
	}
	n := &Node{store: new(c.Store), timing: timing.New(), env: base.NewEnv(base.NodeInfo{
		Self: c.Self, Name: c.Name, Cluster: c.Cluster, Release: c.Release, Peer: c.Peer, SSH: c.SSH,
		Level: cmp.Or(c.Level, fsm.Newest), Bootstrap: c.Bootstrap, Process: c.Random() | 1,
	}, c.Clock, c.Logger)}
	n.store.Guard(n.env.Halt, n.timing.RecordWrite) // c.Store stays unguarded, for components that only read or that write through n.store.Write
	n.machine = replica.New(n.env)
	n.view = view.New(c.Self, n.machine, n.store.Log)
	n.view.DiskStall = n.diskStall
	n.env.Log = n.view.LoggerWithNodeNames(c.Logger)
	n.disk = survey.NewDiskMonitor(n.env, c.Space)
	n.backupFailure = c.BackupFailure
	n.configuration = raftguard.NewConfigurationGuard(c.Store.Log, c.Store.Snapshots, n.env.Log)
	n.witness = integrity.NewWitness(c.Store.Stable, n.env.Log)

	about := []any{"name", c.Name, "id", c.Self}
	if c.Release != "" {
		about = append(about, "version", c.Release)
	}
	c.Logger.Info("starting", about...)
	if err := n.setUpNetwork(c); err != nil {
		return nil, err
	}
	n.archiver = archiver.New(n.env, n.machine, c.Archive, c.Store.Log, c.Store.Snapshots)
	n.archiver.Serve(n.peers)
	n.setUpCommandPipeline(c)
	if err := n.setUpMembership(c); err != nil {
		return nil, errors.Join(err, n.trans.Close(), n.port.Close())
	}
	n.snapshots = replica.NewSnapshotPacer(func() raft.SnapshotFuture { return n.view.Raft().Snapshot() })
	var err error
	if n.scrubber, err = scrub.New(n.env, n.machine, c.Store, scrub.Hooks{
		TakeSnapshot: n.snapshots.Take, Renew: n.renewer.RenewSoon, ScrubArchive: n.archiver.Scrub, Write: n.store.Write,
	}); err != nil {
		return nil, errors.Join(err, n.trans.Close(), n.port.Close())
	}
	n.peers.Hooks = peer.Hooks{LocalReport: n.localReport, ReportReceived: n.onPeerReport}
	n.machine.Hooks = replica.Hooks{Committed: n.onCommitted, Applied: n.onApplied, ServersChanged: n.authorizer.DisconnectRemovedNodes,
		Restored: n.onRestored, Archive: n.archiver.Hooks()}

	r, err := raftguard.Start(n.env, *n.store, n.machine, n.trans, c.Tune)
	if err != nil {
		return nil, errors.Join(err, n.trans.Close(), n.port.Close())
	}
	n.view.SetRaft(r)
	if c.Inspect != nil {
		c.Inspect(r)
	}
	n.timeouts = raftguard.NewTimeoutTuner(r, n.timing, n.env.Log)
	n.authorizer.DisconnectRemovedNodes() // the restored snapshot may list removed members
	return n, nil
}

// setUpNetwork opens the port and creates the components that talk to other nodes.
func (n *Node) setUpNetwork(c Config) (err error) {
	members := roster.New(n.view, c.Members)
	if n.port, err = c.Port(members.IsFullyRemoved, members.IsUnknownPeer); err != nil {
		return err
	}
	if n.peers, err = peer.New(n.env, n.view, n.timing, n.port, c.Store.Stable); err != nil {
		return errors.Join(err, n.port.Close())
	}
	n.authorizer = roster.NewAuthorizer(n.env, members, n.timing, n.port, n.peers)
	n.otherClusters = survey.NewObserver(n.env, n.view, n.peers.Address)
	n.port.SetObserver(n.otherClusters)
	n.port.SetLogger(n.env.Log.Named("port"))
	n.survey = survey.New(n.env, n.view, n.machine, n.timing, n.peers, n.otherClusters)
	n.divergence = integrity.NewDivergenceChecker(n.env, n.view, n.machine, n.timing, n.peers, n.witness)
	layer := n.port.Layer(raftguard.Proto)
	layer.Greet = integrity.NewHandshaker(n.env, n.view, n.peers, n.witness, n.configuration).Handshake
	n.trans = raftguard.NewTransport(n.env, n.view, n.timing, n.configuration, layer, n.peers)
	n.failover = failover.New(n.env, n.view, n.timing, n.peers, n.trans)
	return nil
}

// setUpCommandPipeline creates the components that carry commands from a seat to the leader's log.
func (n *Node) setUpCommandPipeline(c Config) {
	n.leadership = leader.NewLeadership(n.env, n.view, n.machine, leader.Hooks{
		Started: func() { n.renewer.OnLeaderChanged() }, Established: func() { n.reconciler.Wake() }, ConfirmedHash: n.divergence.ConfirmedHash,
	})
	n.forwarder = leader.NewForwarder(n.leadership, n.peers)
	n.reader = leader.NewReader(n.leadership, n.timing, n.peers)
	n.handover = leader.NewHandover(n.leadership, n.timing, n.peers, n.trans)
	n.reachability = leader.NewReachabilityMonitor(n.handover)
	n.stream = outbox.New(c.Clock, n.timing, n.view.Level)
	n.seats = incarnation.NewSeats(n.env, n.machine, n.stream)
	n.renewer = incarnation.NewRenewer(n.seats, n.timing, n.forwarder, c.Random, incarnation.Hooks{
		IncarnationLive: func() { n.secrets.Wake() }, Committed: c.Committed,
	})
	n.health = incarnation.NewHealthMonitor(n.renewer, n.view, n.store.BusyFor)
	n.erasedCounter = retention.NewErasedCounter(c.Store.Stable)
	n.expirer = retention.New(n.env, n.view, n.machine, n.timing, n.peers, n.archiver.GapTolerantReader(), retention.Hooks{
		Report: n.archiver.Report, Propose: n.renewer.Propose, ErasedBySize: n.erasedCounter.Add,
	})
}

// setUpMembership creates the components that admit, discover and remove nodes.
func (n *Node) setUpMembership(c Config) (err error) {
	n.secrets = secrets.New(n.env, n.view, n.timing, n.port, n.peers, c.Authority, c.HostKeys, secrets.Hooks{
		SaveHostKeys: c.KeepHostKeys, SaveCA: c.KeepCA, Read: n.reader.Read, Status: n.survey.Status, CAChanged: n.authorizer.RecheckAcceptedPeers,
	})
	clusterAPI := join.Cluster{Read: n.reader.Read, Propose: n.renewer.Propose, Status: n.survey.Status, Archive: n.archiver.Report}
	join.Serve(n.env, n.view, n.machine, n.port, n.peers, n.secrets, clusterAPI, c.Shared.Secret)
	n.reconciler = membership.NewReconciler(n.env, n.view, n.machine, n.timing, n.peers, membership.Hooks{
		EstablishedTerm: n.leadership.EstablishedTerm, HandOver: n.handover.TransferToAnyVoter, Propose: n.renewer.Propose,
		PeerLostConfig: n.configuration.IsLostByPeer, BeginAddressChange: n.trans.BeginAddressChange,
	})
	n.removal = membership.NewRemovalWatcher(n.env, n.view, n.timing, n.peers)
	n.discovery = membership.NewDiscovery(n.env, n.view, n.peers, n.authorizer, n.configuration, slices.Concat(c.Hints, c.Shared.Peers))
	n.upgrade = membership.Upgrade{View: n.view, Machine: n.machine, Read: n.reader.Read, SendUrgent: n.forwarder.SendUrgent}
	n.readiness, err = join.NewReadiness(n.env, n.view, n.machine, clusterAPI, c.Shared, n.store, c.LevelUnknown)
	return err
}

// backgroundLoops returns the functions that Run starts, each in its own goroutine. They return when ctx ends, or
// earlier if their work is done. Their order is only for the reader, because Run starts and stops all of them together.
func (n *Node) backgroundLoops(ctx context.Context) []func() {
	others := archiver.Others{View: n.view, Timing: n.timing, Peers: n.peers, Read: n.reader.Read, Log: n.store.Log, Snapshots: n.store.Snapshots}
	return []func(){
		// These loops carry a nickname from its claim to its release or expiry.
		func() { n.stream.Run(ctx, n.forwarder) }, // sends claims, releases and other commands to the leader
		func() { n.leadership.Run(ctx) },          // on the leader, puts commands and cluster time into the log
		func() { n.machine.Run(ctx) },             // wakes the sessions when applied entries have new events
		func() { n.renewer.Run(ctx) },             // renews the node's lease, which holds its users' nicknames
		func() { n.health.Run(ctx) },              // stops the node from acting for users if that lease may have expired

		// These loops connect the node to the other nodes.
		func() {
			if err := n.port.Run(ctx); err != nil {
				n.env.Halt(fmt.Errorf("the port for other nodes failed: %w", err))
			}
		},
		func() { n.trans.Run(ctx) },
		func() { n.authorizer.Run(ctx) },
		func() { n.discovery.Run(ctx, func() bool { return n.Health().State == Serving }) },
		func() { n.peers.PersistAddresses(ctx, n.store.Write) },

		// These loops follow the leader, and replace a leader that has failed.
		func() { n.view.WatchLeader(ctx, n.onLeaderChanged) },
		func() { n.failover.Run(ctx) },
		func() { n.failover.RunAsOutgoingVoter(ctx) },
		func() { n.reachability.Run(ctx) },
		func() { n.timeouts.Run(ctx) },

		// These loops measure the disk and the other nodes, and log what operators need to know.
		func() { n.disk.Run(ctx, n.machine.Changed) },
		func() { n.survey.Run(ctx, n.onPeersMeasured) },
		func() { n.survey.RunRefreshes(ctx) }, // fetches the reports about pushes more often after a call
		func() { membership.LogDepartures(ctx, n.env, n.view, n.machine) },

		// These loops stop a node that cannot trust its store or its state.
		func() { n.store.Watch(ctx) },
		func() { n.divergence.Run(ctx, n.exitAndHandOver) },
		func() { n.witness.SavePeriodically(ctx, n.view.IsMember, n.store.Write) },

		// These loops store the state and the messages.
		func() { n.machine.TakeSnapshots(ctx, n.snapshots) },
		func() { n.archiver.Run(ctx) },
		func() { n.archiver.RunBackfill(ctx, others) },
		func() { n.archiver.MonitorBackpressure(ctx, others, n.seats.Backpressure.SetReason) },

		// These loops erase messages.
		func() { n.expirer.Run(ctx) },
		func() { n.erasedCounter.Run(ctx, n.store.Write) },
		func() { n.scrubber.Run(ctx) },

		// These loops let nodes join, upgrade and leave.
		func() { n.readiness.Run(ctx) },
		func() { n.readiness.WatchSharedConfig(ctx) },
		func() { n.secrets.Run(ctx) },
		func() { n.reconciler.Run(ctx) },
		func() { n.upgrade.RaiseOldData(ctx, n.env) },
		func() { n.removal.Run(ctx) },
	}
}

// Run runs the node until ctx ends or the node must stop. If ctx ended, Run hands
// leadership over, ends the incarnation so that other nodes need not wait for a timeout,
// and returns nil. Otherwise it returns the reason.
//
// All goroutines have ended when Run returns, unless a disk hangs. Run waits at most 5 s
// for them, and the caller must then end the process.
func (n *Node) Run(ctx context.Context) error {
	defer n.env.Log.Info("stopped")
	work, cancel := context.WithCancel(context.Background())
	defer cancel()
	var loops sync.WaitGroup
	for _, loop := range n.backgroundLoops(work) {
		loops.Go(loop)
	}
	select {
	case <-ctx.Done():
		n.env.Log.Info("stopping")
		n.exitAndHandOver()
		n.env.Stop()
	case <-n.env.Stopped().Done():
	}
	cancel()
	ended := make(chan error, 1)
	go func() { ended <- n.waitAndClose(&loops) }()
	timeout := time.NewTimer(shutdownTimeout)
	defer timeout.Stop()
	var err error
	select {
	case err = <-ended:
	case <-timeout.C:
		err = errors.New("parts of this node did not stop in time, probably because its disk hangs")
	}
	n.stream.Close(n.stream.Incarnation(), ErrUnknown) // a leader may have received the pending commands
	if cause := context.Cause(n.env.Stopped()); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return err
}

// exitAndHandOver ends the incarnation and hands leadership over. It takes at most 2 s.
func (n *Node) exitAndHandOver() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	n.renewer.Exit(ctx)
	_ = n.handover.TransferToAnyVoter(ctx) // if the handover fails, the other nodes fail over
}

// waitAndClose waits for the background loops to return and then closes the resources that they use. Raft must stop
// last, because a loop may be waiting for a raft future, and Shutdown never completes a future whose entry is
// committed but not yet applied. The loops cannot hang while raft runs. A leader steps down when the port closes, and
// stepping down completes all futures.
func (n *Node) waitAndClose(loops *sync.WaitGroup) error {
	loops.Wait()
	err := n.trans.Shutdown(n.view.Raft())
	n.peers.Close()
	return errors.Join(err, n.archiver.Close(), n.store.Close())
}

// The methods below forward events from one component to the others. onCommitted, onApplied and onRestored run on the
// goroutine that applies entries, so they must not wait for another goroutine. Only onRestored reads the disk.

// onCommitted is called after each batch of committed log entries.
func (n *Node) onCommitted(entries []*raft.Log) {
	n.trans.OnCommitted()
	n.configuration.OnApplied(entries)
}

// onApplied is called after the node has applied a log entry that contains commands.
func (n *Node) onApplied(out fsm.Outcome) {
	n.renewer.OnApplied(out)
	archiver.OnApplied(n.archiver, out)
	for _, e := range out.Events {
		switch e.Kind {
		case turn.MemberAdded, turn.MemberChanged:
			n.peers.OnMembersChanged()
			if e.Node == n.env.Self {
				n.authorizer.DisconnectUnknownPeers()
				n.secrets.Wake() // this node may have become a voter
			}
			n.reconciler.Wake()
		case turn.SettingSet, turn.RoomRetained:
			n.expirer.Wake()
		case turn.MemberRemoved:
			n.archiver.MemberRemoved()
			n.authorizer.DisconnectRemovedNodes()
			n.reconciler.Wake()
		}
	}
}

// onRestored is called after a snapshot has replaced the state.
func (n *Node) onRestored() {
	n.configuration.OnRestored()
	n.peers.OnMembersChanged()
	if n.view.Raft() == nil {
		n.env.Log.Info("started from its newest snapshot", "index", n.view.Applied())
	} else {
		n.snapshotsInstalled.Add(1)
		n.env.Log.Info("this node was far behind, and has restored a snapshot of the leader", "index", n.view.Applied())
	}
	n.authorizer.DisconnectRemovedNodes()
	n.authorizer.DisconnectUnknownPeers()
	n.reconciler.Wake()
	n.renewer.OnRestored()
}

// onLeaderChanged is called when raft learns of a new leader or loses the current one.
func (n *Node) onLeaderChanged() {
	n.failover.OnLeaderChanged()
	n.forwarder.OnLeaderChanged()
	n.renewer.OnLeaderChanged()
	n.timeouts.Wake()
}

// onPeersMeasured is called after each round of measurements.
func (n *Node) onPeersMeasured() {
	n.timeouts.Wake()
	n.handover.TransferIfDiskSlow()
	if n.survey.SawFullDisk() {
		n.archiver.TriggerBackpressureCheck()
	}
}

// onPeerReport is called with each report received from another node.
func (n *Node) onPeerReport(node id.Node, r peer.Report) {
	n.witness.Record(node, r.Applied)
	n.survey.OnPeerReport(node, r)
	archiver.OnPeerReport(n.archiver, r.Archive)
	n.erasedCounter.Merge(r.ErasedBySize)
	n.configuration.CompareWithPeer(r.Configuration, r.LostConfiguration)
}

// diskStall returns how long the disk has been stalled, or zero if it is not.
func (n *Node) diskStall() time.Duration {
	if busy := n.store.BusyFor(); busy > n.timing.AdjustTimeout(stallAfter) {
		return busy
	}
	return 0
}

// localReport returns the status report that this node sends to its peers.
func (n *Node) localReport() peer.Report {
	authority, host := n.secrets.Get()
	r := peer.Report{
		Applied: n.view.Applied(), Sessions: uint64(n.seats.Count()), Term: n.view.Term(),
		Release: n.env.Release, Level: n.env.Level, Process: n.env.Process,
		Write: uint64(n.timing.WriteLatency().Microseconds()), Wall: n.env.Clock.Now().UnixMilli(),
		HasCAKey: authority != nil, HostKeys: host.Version, Archive: n.archiver.Report(), Unscrubbed: n.scrubber.Report(),
	}
	r.Disk, r.DiskStall = n.disk.Space(), n.diskStall()
	if n.backupFailure != nil {
		r.BackupFailure.Cause, r.BackupFailure.RetryIn = n.backupFailure()
	}
	r.Push = n.ownPushReport()
	r.Leader, _, _ = n.view.Leader()
	r.ErasedBySize = n.erasedCounter.Get()
	_, r.CA = n.port.Credentials()
	r.Configuration, r.LostConfiguration = n.configuration.Report()
	r.Health = n.health.LastHealthState().String()
	if !n.readiness.AdmitsUsers().IsSet() {
		r.Health = Starting.String()
	}
	return r
}
