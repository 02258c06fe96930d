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

// shutTime is how long Run waits for its parts to end.
const shutTime = 5 * time.Second

// Node is one node of a cluster. It wires the parts, starts them and stops them.
// Its methods are safe for concurrent use.
type Node struct {
	env       *base.Env
	store     *store.Store
	port      *transport.Port
	installed atomic.Int64 // snapshots of a leader that have replaced the state

	// What this node knows.
	machine       *replica.Machine
	view          *view.View
	timing        *timing.Timing
	configuration *raftguard.Configuration
	witness       *integrity.Witness
	archiver      *archiver.Archiver
	snapshots     *replica.Pacer
	scrubber      *scrub.Scrubber
	disk          *survey.Disk

	// Other nodes.
	peers    *peer.Peers
	gate     *roster.Gate
	trans    *raftguard.Transport
	timeouts *raftguard.Timeouts
	failover *failover.Watcher
	others   *survey.Observer
	survey   *survey.Survey
	comparer *integrity.Comparer

	// The way of a command.
	seats        *incarnation.Seats
	keeper       *incarnation.Keeper
	judge        *incarnation.Judge
	stream       *outbox.Stream
	forwarder    *leader.Forwarder
	leadership   *leader.Leadership
	reader       *leader.Reader
	handover     *leader.Handover
	reachability *leader.Reachability
	expirer      *retention.Expirer
	tally        *retention.Tally

	// Membership.
	secrets    *secrets.Keeper
	entry      *join.Entry
	reconciler *membership.Reconciler
	removal    *membership.Removal
	search     *membership.Search
}

// New opens the port for other nodes and starts raft on the store. The node serves nothing
// until Run is called.
func New(c Config) (*Node, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if err := archiver.Check(c.Archive, c.Store.Log, c.Store.Snapshots); err != nil {
		return nil, err
	}
	n := &Node{store: new(c.Store), timing: timing.New(), env: base.NewEnv(base.About{
		Self: c.Self, Name: c.Name, Cluster: c.Cluster, Release: c.Release, Peer: c.Peer, SSH: c.SSH,
		Level: cmp.Or(c.Level, fsm.Newest), Found: c.Found, Process: c.Random() | 1,
	}, c.Clock, c.Logger)}
	n.store.Guard(n.env.Halt, n.timing.Wrote) // c.Store stays without the watchdog, for parts that only read or that call Write
	n.machine = replica.New(n.env)
	n.view = view.New(c.Self, n.machine, n.store.Log)
	n.env.Log = n.view.NamingLog(c.Logger)
	n.disk = survey.NewDisk(n.env, c.Space)
	n.configuration = raftguard.NewConfiguration(c.Store.Log, c.Store.Snapshots, n.env.Log)
	var err error
	if n.witness, err = integrity.NewWitness(c.Store.Stable); err != nil {
		return nil, err
	}

	about := []any{"name", c.Name, "id", c.Self}
	if c.Release != "" {
		about = append(about, "version", c.Release)
	}
	c.Logger.Info("starting", about...)
	if err := n.wireNetwork(c); err != nil {
		return nil, err
	}
	n.archiver = archiver.New(n.env, n.machine, c.Archive, c.Store.Log, c.Store.Snapshots)
	n.archiver.Serve(n.peers)
	n.wireCommands(c)
	if err := n.wireMembership(c); err != nil {
		return nil, errors.Join(err, n.trans.Close(), n.port.Close())
	}
	n.snapshots = replica.NewPacer(func() raft.SnapshotFuture { return n.view.Raft().Snapshot() })
	if n.scrubber, err = scrub.New(n.env, n.machine, c.Store, scrub.Hooks{
		Snapshot: n.snapshots.Take, Renew: n.keeper.RenewSoon, Archive: n.archiver.Scrub, Write: n.store.Write,
	}); err != nil {
		return nil, errors.Join(err, n.trans.Close(), n.port.Close())
	}
	n.peers.Hooks = peer.Hooks{Own: n.report, Heard: n.heard}
	n.machine.Hooks = replica.Hooks{Committed: n.committed, Applied: n.applied, Servers: n.gate.DropRemoved, Restored: n.restored, Archive: n.archiver.Hooks()}

	r, err := raftguard.Start(n.env, *n.store, n.machine, n.trans, c.Tune)
	if err != nil {
		return nil, errors.Join(err, n.trans.Close(), n.port.Close())
	}
	n.view.SetRaft(r)
	if c.Inspect != nil {
		c.Inspect(r)
	}
	n.timeouts = raftguard.NewTimeouts(r, n.timing, n.env.Log)
	n.gate.DropRemoved() // for members that the snapshot shows as removed
	return n, nil
}

// wireNetwork opens the port, and makes the parts that talk to other nodes.
func (n *Node) wireNetwork(c Config) (err error) {
	members := roster.New(n.view, c.Members)
	if n.port, err = c.Port(members.IsShutOut, members.IsStranger); err != nil {
		return err
	}
	if n.peers, err = peer.New(n.env, n.view, n.timing, n.port, c.Store.Stable); err != nil {
		return errors.Join(err, n.port.Close())
	}
	n.gate = roster.NewGate(n.env, members, n.timing, n.port, n.peers)
	n.others = survey.NewObserver(n.env, n.view, n.peers.Address)
	n.port.SetObserver(n.others)
	n.port.SetLogger(n.env.Log.Named("port"))
	n.survey = survey.New(n.env, n.view, n.machine, n.timing, n.peers, n.others)
	n.comparer = integrity.NewComparer(n.env, n.view, n.machine, n.timing, n.peers, n.witness)
	layer := n.port.Layer(raftguard.Proto)
	layer.Greet = integrity.NewGreeter(n.env, n.view, n.peers, n.witness, n.configuration).Greet
	n.trans = raftguard.NewTransport(n.env, n.view, n.timing, n.configuration, layer, n.peers)
	n.failover = failover.New(n.env, n.view, n.timing, n.peers, n.trans)
	return nil
}

// wireCommands makes the parts between a seat and the leader's log.
func (n *Node) wireCommands(c Config) {
	n.leadership = leader.NewLeadership(n.env, n.view, n.machine, leader.Hooks{
		Began: func() { n.keeper.LeaderChanged() }, Opened: func() { n.reconciler.Wake() }, Confirmed: n.comparer.Confirmed,
	})
	n.forwarder = leader.NewForwarder(n.leadership, n.peers)
	n.reader = leader.NewReader(n.leadership, n.timing, n.peers)
	n.handover = leader.NewHandover(n.leadership, n.timing, n.peers, n.trans)
	n.reachability = leader.NewReachability(n.forwarder, n.handover)
	n.stream = outbox.New(c.Clock, n.timing, n.view.Level)
	n.seats = incarnation.NewSeats(n.env, n.machine, n.stream)
	n.keeper = incarnation.NewKeeper(n.seats, n.timing, n.forwarder, c.Random, incarnation.Hooks{
		Began: func() { n.secrets.Wake() }, Committed: c.Committed,
	})
	n.judge = incarnation.NewJudge(n.keeper, n.view)
	n.tally = retention.NewTally(c.Store.Stable)
	n.expirer = retention.New(n.env, n.view, n.machine, n.timing, n.peers, n.archiver.Stored(), retention.Hooks{
		Report: n.archiver.Report, Propose: n.keeper.Propose, ErasedBySize: n.tally.Add,
	})
}

// wireMembership makes the parts that admit, find and remove nodes.
func (n *Node) wireMembership(c Config) (err error) {
	n.secrets = secrets.New(n.env, n.view, n.timing, n.port, n.peers, c.Authority, c.HostKeys, secrets.Hooks{
		KeepHostKeys: c.KeepHostKeys, KeepCA: c.KeepCA, Read: n.reader.Read, Status: n.survey.Status, CAChanged: n.gate.Recheck,
	})
	whole := join.Cluster{Read: n.reader.Read, Propose: n.keeper.Propose, Status: n.survey.Status, Archive: n.archiver.Report}
	join.Serve(n.env, n.view, n.machine, n.port, n.peers, n.secrets, whole, c.Shared.Secret)
	n.reconciler = membership.NewReconciler(n.env, n.view, n.machine, n.timing, n.peers, membership.Hooks{
		OpenTerm: n.leadership.OpenTerm, HandOver: n.handover.ToAny, Propose: n.keeper.Propose,
		LostElsewhere: n.configuration.IsLostElsewhere, BeginMove: n.trans.BeginMove,
	})
	n.removal = membership.NewRemoval(n.env, n.view, n.timing, n.peers)
	n.search = membership.NewSearch(n.env, n.view, n.peers, n.gate, n.configuration, slices.Concat(c.Hints, c.Shared.Peers))
	n.entry, err = join.NewEntry(n.env, n.view, n.machine, whole, c.Shared, n.store)
	return err
}

// loops returns what Run starts. Each has a goroutine, and returns when ctx ends.
func (n *Node) loops(ctx context.Context) []func() {
	others := archiver.Others{View: n.view, Timing: n.timing, Peers: n.peers, Read: n.reader.Read, Log: n.store.Log, Snapshots: n.store.Snapshots}
	return []func(){
		func() {
			if err := n.port.Run(ctx); err != nil {
				n.env.Halt(fmt.Errorf("the port for other nodes failed: %w", err))
			}
		},
		func() { n.store.Watch(ctx) },
		func() { n.disk.Run(ctx) },
		func() { n.machine.Run(ctx) },
		func() { n.machine.TakeSnapshots(ctx, n.snapshots) },
		func() { n.scrubber.Run(ctx) },
		func() { n.view.WatchLeader(ctx, n.leaderChanged) },
		func() { n.peers.KeepAddresses(ctx, n.store.Write) },
		func() { n.archiver.Run(ctx) },
		func() { n.archiver.Fill(ctx, others) },
		func() { n.archiver.Throttle(ctx, others, n.seats.Gate.Hold) },
		func() { n.gate.Run(ctx) },
		func() { n.trans.Run(ctx) },
		func() { n.failover.Run(ctx) },
		func() { n.failover.RunAsOutgoingVoter(ctx) },
		func() { n.leadership.Run(ctx) },
		func() { n.reachability.Run(ctx) },
		func() { n.stream.Run(ctx, n.forwarder) },
		func() { n.keeper.Run(ctx) },
		func() { n.judge.Run(ctx) },
		func() { n.expirer.Run(ctx) },
		func() { n.tally.Run(ctx, n.store.Write) },
		func() { n.comparer.Run(ctx, n.retire) },
		func() { n.witness.Keep(ctx, n.view.IsMember, n.store.Write) },
		func() { n.survey.Run(ctx, n.measured) },
		func() { n.secrets.Run(ctx) },
		func() { n.entry.Run(ctx) },
		func() { n.entry.Compare(ctx) },
		func() { n.reconciler.Run(ctx) },
		func() { n.removal.Run(ctx) },
		func() { n.search.Run(ctx, func() bool { return n.Health().Standing == Serving }) },
		func() { membership.LogDepartures(ctx, n.env, n.view, n.machine) },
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
	for _, loop := range n.loops(work) {
		loops.Go(loop)
	}
	select {
	case <-ctx.Done():
		n.env.Log.Info("stopping")
		n.retire()
		n.env.Stop()
	case <-n.env.Stopped().Done():
	}
	cancel()
	ended := make(chan error, 1)
	go func() { ended <- n.end(&loops) }()
	late := time.NewTimer(shutTime)
	defer late.Stop()
	var err error
	select {
	case err = <-ended:
	case <-late.C:
		err = errors.New("parts of this node did not stop in time, probably because its disk hangs")
	}
	n.stream.Close(n.stream.Incarnation(), ErrUnknown) // a leader may have received them
	if cause := context.Cause(n.env.Stopped()); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return err
}

// retire ends the incarnation and hands leadership over, within 2 s.
func (n *Node) retire() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	n.keeper.Exit(ctx)
	_ = n.handover.ToAny(ctx) // if this node leads and that fails, a failover follows
}

// end waits for the loops, and then stops what they use. Raft must stop after the loops
// that wait for its futures, because Shutdown never completes a future that is
// between the log and the state machine. When the port is closed, a leader steps down, and
// that completes all futures.
func (n *Node) end(loops *sync.WaitGroup) error {
	loops.Wait()
	err := n.trans.Shutdown(n.view.Raft())
	n.peers.Close()
	return errors.Join(err, n.archiver.Close(), n.store.Close())
}

// The methods below pass the news of one part on to others. The goroutine that applies entries
// calls the first three, so they wait for no other goroutine. Only restored reads the disk.

// committed is called after each batch of entries.
func (n *Node) committed(entries []*raft.Log) {
	n.trans.Committed()
	n.configuration.Applied(entries)
}

// applied is called after each entry with commands.
func (n *Node) applied(out fsm.Outcome) {
	n.keeper.Applied(out)
	for _, e := range out.Events {
		switch e.Kind {
		case turn.MemberAdded, turn.MemberChanged:
			n.peers.MembersChanged()
			if e.Node == n.env.Self {
				n.gate.DropStrangers()
				n.secrets.Wake() // it may have become a voter
			}
			n.reconciler.Wake()
		case turn.SettingSet, turn.RoomRetained:
			n.expirer.Wake()
		case turn.MemberRemoved:
			n.gate.DropRemoved()
			n.reconciler.Wake()
		}
	}
}

// restored is called after a snapshot has replaced the state.
func (n *Node) restored() {
	n.configuration.Restored()
	n.peers.MembersChanged()
	if n.view.Raft() == nil {
		n.env.Log.Info("started from its newest snapshot", "index", n.view.Applied())
	} else {
		n.installed.Add(1)
		n.env.Log.Info("this node was far behind, and has restored a snapshot of the leader", "index", n.view.Applied())
	}
	n.gate.DropRemoved()
	n.gate.DropStrangers()
	n.reconciler.Wake()
	n.keeper.Restored()
}

// leaderChanged is called when raft knows another leader, or none.
func (n *Node) leaderChanged() {
	n.forwarder.LeaderChanged()
	n.handover.LeaderChanged()
	n.keeper.LeaderChanged()
	n.timeouts.Update()
}

// measured is called after each round of measurements.
func (n *Node) measured() {
	n.timeouts.Update()
	n.handover.LeaveToFaster()
	if n.survey.SawFullDisk() {
		n.archiver.CheckPressure()
	}
}

// heard is called with each report of another node.
func (n *Node) heard(node id.Node, r peer.Report) {
	n.witness.Record(node, r.Applied)
	n.tally.Merge(r.ErasedBySize)
	n.configuration.Compare(r.Configuration, r.LostConfiguration)
}

// report returns this node's report.
func (n *Node) report() peer.Report {
	authority, host := n.secrets.Get()
	r := peer.Report{
		Applied: n.view.Applied(), Sessions: uint64(n.seats.Count()), Term: n.view.Term(),
		Release: n.env.Release, Level: n.env.Level, Process: n.env.Process,
		Write: uint64(n.timing.Write().Microseconds()), Wall: n.env.Clock.Now().UnixMilli(),
		Admits: authority != nil, HostKeys: host.Version, Archive: n.archiver.Report(), Unscrubbed: n.scrubber.Report(),
	}
	r.Disk = n.disk.Space()
	r.Leader, _, _ = n.view.Leader()
	r.ErasedBySize = n.tally.Get()
	_, r.CA = n.port.Credentials()
	r.Configuration, r.LostConfiguration = n.configuration.Report()
	r.Standing = n.judge.LastStanding().String()
	if !n.entry.Open().IsSet() {
		r.Standing = Starting.String()
	}
	return r
}
