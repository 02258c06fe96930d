package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
	"moniker/transport"
)

// Config is what a node is made of. Network, disk and clock are passed in, so that tests
// can replace them.
type Config struct {
	Name      string
	Release   string   // the version of the program, for operators; may be empty
	Level     uint64   // the newest feature level that the node knows; zero is fsm.Newest, and tests lower it
	Cluster   string   // the cluster's id
	Peer, SSH string   // addresses for other nodes and for users
	Found     bool     // this node founds the cluster: on an empty store it becomes the first voter
	Hints     []string // addresses at which other members may be, for a node that does not know where they have moved

	Port      func(removed, stranger func(nodeID string) bool) (*transport.Port, error) // for transport.Config
	Self      id.Node
	Authority *transport.Authority // nil on a node that cannot admit others
	HostKeys  HostKeys             // the SSH host keys, which a new node gets when it joins
	Members   []id.Node            // Joined.Members; a new node accepts them until it has received the members from the leader
	// KeepHostKeys stores new host keys, so that the next process has them. It may be nil.
	KeepHostKeys func(HostKeys) error
	// KeepCA does the same for new certificates and the key of their CA, and stores all of them or
	// none. authority is nil if this node shall not have the key. KeepCA may be nil.
	KeepCA func(c transport.Credentials, authority *transport.Authority) error

	Store  store.Store
	Clock  Clock
	Random func() uint64 // for incarnations
	Logger hclog.Logger
	Tune   func(*raft.Config) // changes raft's settings in tests; may be nil

	// Inspect gives tests the running raft. It may be nil.
	Inspect func(*raft.Raft)

	// Committed gets the time from sending a command of this node until it was applied here. It must
	// not block, and may be nil.
	Committed func(time.Duration)
}

// Validate returns an error that names a missing field.
func (c Config) Validate() error {
	switch {
	case c.Name == "" || c.Cluster == "" || c.Self == "":
		return errors.New("cluster: a node needs a name, a cluster and an id")
	case c.Peer == "":
		return errors.New("cluster: a node needs an address for other nodes")
	case c.Port == nil || c.Clock == nil || c.Random == nil || c.Logger == nil:
		return errors.New("cluster: a node needs a port, a clock, randomness and a logger")
	case c.Store.Log == nil || c.Store.Stable == nil || c.Store.Snapshots == nil:
		return errors.New("cluster: a node needs a store")
	}
	return nil
}

// shutTime is how long Run waits for its parts to end.
const shutTime = 5 * time.Second

// Node is one node of a cluster. Its methods are safe for concurrent use.
type Node struct {
	config         Config
	log            hclog.Logger
	port           *transport.Port
	raft           *raft.Raft
	trans          *raftTransport
	machine        *machine
	feed           *Feed
	commands       *commandStream
	leaderContext  *leaderContext
	leadership     atomic.Pointer[leadership]
	peers          *peers
	witness        *witness
	seats          *seats
	leaseKeeper    *leaseKeeper
	health         *health
	counts         tally
	removal        removal
	strangers      *strangers
	otherClusters  *otherClusters
	pace           *pace
	fast           raft.ReloadableConfig // raft's time-outs while the cluster is fast
	addresses      *addressBook
	configuration  *configuration
	waits          atomic.Pointer[string] // why there is no leader, as the last search found; may be nil
	secrets        secrets
	transfers      transfers
	voteWanted     atomic.Int64              // boot clock when another node last asked for this node's vote
	process        uint64                    // a random number that differs between two processes of this node
	startedRaft    atomic.Pointer[raft.Raft] // the same as raft, but set atomically, because raft's goroutines run before New has set raft
	membersChanged chan struct{}             // the members in the state may differ from raft's configuration
	ready          chan struct{}
	stop           context.CancelCauseFunc
	stopped        context.Context
	haltOnce       sync.Once
}

// New opens the port for other nodes and starts raft on the store. The node serves nothing
// until Run is called.
func New(c Config) (*Node, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if c.Level == 0 {
		c.Level = fsm.Newest
	}
	n := &Node{
		config: c, log: c.Logger, feed: newFeed(), leaderContext: newLeaderContext(),
		membersChanged: make(chan struct{}, 1), ready: make(chan struct{}), removal: removal{known: make(chan struct{})},
		transfers: transfers{slot: make(chan struct{}, 1)}, strangers: newStrangers(), pace: newPace(),
		secrets: secrets{wake: make(chan struct{}, 1), authority: c.Authority, host: c.HostKeys},
	}
	n.process = c.Random() | 1 // never zero
	n.addresses = &addressBook{member: n.member, servers: n.servers, connect: n.dial, stable: c.Store.Stable, changed: make(chan struct{}, 1)}
	n.configuration = &configuration{entries: c.Store.Log, snapshots: c.Store.Snapshots, log: n.log}
	n.stopped, n.stop = context.WithCancelCause(context.Background())
	n.seats, n.leaseKeeper, n.health = newSeats(n), newLeaseKeeper(n), newHealth(n)
	n.machine = newMachine(n.feed, c.Clock)
	n.commands = newCommandStream(c.Clock, n.pace, n.machine.level.Load)
	n.machine.onEntry, n.machine.halt, n.machine.onServersChanged = n.entryApplied, n.halt, n.dropRemoved
	n.machine.onRestore = func() {
		n.configuration.restored()
		n.snapshotRestored()
	}
	n.machine.isEnding = n.isEnding
	var err error
	if n.witness, err = newWitness(c.Store.Stable); err != nil {
		return nil, err
	}
	if err := n.addresses.load(); err != nil {
		return nil, err
	}
	n.config.Store.Guard(n.halt, n.pace.wrote)

	about := []any{"name", c.Name, "id", c.Self}
	if c.Release != "" {
		about = append(about, "version", c.Release)
	}
	n.log.Info("starting", about...)
	if n.port, err = c.Port(n.isShutOut, n.isStranger); err != nil {
		return nil, err
	}
	n.port.SetRoster(roster{n})
	n.otherClusters = observeOtherClusters(n)
	n.peers = newPeers(n)
	n.serveJoins()
	n.port.Handle(peerProto, n.servePeer)
	layer := n.port.Layer(raftProto)
	layer.Greet = n.greet
	netLog := closingLog{newDedupLog(n.log.Named("raft-net"), c.Clock), n.isEnding}
	n.trans = n.newRaftTransport(layer, netLog)
	n.machine.onCommit = func(logs []*raft.Log) {
		n.trans.news.committed()
		n.configuration.applied(logs)
	}
	if err := n.startRaft(); err != nil {
		return nil, errors.Join(err, n.trans.Close(), n.port.Close())
	}
	return n, nil
}

func (n *Node) startRaft() error {
	rc := raftConfig(n.config.Self, newDedupLog(n.log.Named("raft"), n.config.Clock))
	if n.config.Tune != nil {
		n.config.Tune(rc)
	}
	s := n.config.Store
	if n.config.Found {
		has, err := raft.HasExistingState(s.Log, s.Stable, s.Snapshots)
		if err != nil {
			return fmt.Errorf("read the store: %w", err)
		}
		if !has {
			first := raft.Configuration{Servers: []raft.Server{{
				Suffrage: raft.Voter, ID: raft.ServerID(n.config.Self), Address: raft.ServerAddress(n.config.Peer),
			}}}
			if err := raft.BootstrapCluster(rc, s.Log, s.Stable, s.Snapshots, n.trans, first); err != nil {
				return fmt.Errorf("make the cluster: %w", err)
			}
		}
	}
	log, err := s.RaftLog(logCache, n.log)
	if err != nil {
		return err
	}
	n.raft, err = n.newRaft(rc, log)
	if err != nil {
		return err
	}
	n.startedRaft.Store(n.raft)
	if n.config.Inspect != nil {
		n.config.Inspect(n.raft)
	}
	n.fast = n.raft.ReloadableConfig()
	n.dropRemoved() // for members that the snapshot shows as removed
	return nil
}

// newRaft starts raft. Raft panics if it cannot write its term, for example on a full
// disk, and if the log does not go on where the restored snapshot ends. newRaft returns an
// error instead.
func (n *Node) newRaft(c *raft.Config, log raft.LogStore) (r *raft.Raft, err error) {
	s := n.config.Store
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("start raft: %v", p)
		}
		if err != nil {
			err = s.StartError(err, context.Cause(n.stopped), n.machine.restoreError)
		}
	}()
	return raft.NewRaft(c, n.machine, log, s.Stable, s.Snapshots, n.trans)
}

// Run runs the node until ctx ends or the node must stop. If ctx ended, Run hands
// leadership over, ends the incarnation so that other nodes need not wait for a timeout,
// and returns nil. Otherwise it returns the reason.
//
// All goroutines have ended when Run returns, unless a disk hangs. Run waits at most 5 s
// for them, and the caller must then end the process.
func (n *Node) Run(ctx context.Context) error {
	defer n.log.Info("stopped")
	work, cancel := context.WithCancel(context.Background())
	defer cancel()
	var wg sync.WaitGroup
	for _, part := range []func(context.Context){
		func(ctx context.Context) {
			if err := n.port.Run(ctx); err != nil {
				n.halt(fmt.Errorf("the port for other nodes failed: %w", err))
			}
		},
		n.trans.inbox.run, n.feed.run, n.watchLeadership, n.sendCommands, n.leaseKeeper.run, n.health.run, n.reconcile, n.search, n.stopWhenRemoved, n.askAboutStrangers, n.observeRaft, n.logMembers, n.compareStates, n.keepWitness, n.keepAddresses, n.keepSecrets, n.takeSnapshots, n.keepPace,
		n.config.Store.Watch,
	} {
		wg.Go(func() { part(work) })
	}
	select {
	case <-ctx.Done():
		n.log.Info("stopping")
		n.retire()
		n.stop(context.Canceled)
	case <-n.stopped.Done():
	}
	cancel()
	ended := make(chan error, 1)
	go func() { ended <- n.end(&wg) }()
	late := time.NewTimer(shutTime)
	defer late.Stop()
	var err error
	select {
	case err = <-ended:
	case <-late.C:
		err = errors.New("parts of this node did not stop in time, probably because its disk hangs")
	}
	n.commands.close(n.commands.incarnation(), ErrUnknown) // a leader may have received them
	if cause := context.Cause(n.stopped); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return err
}

// end waits for the parts of Run, and then stops what they use. Raft must stop after the
// parts that wait for its futures, because Shutdown never completes a future that is
// between the log and the state machine. When the port is closed, a leader steps down, and
// that completes all futures.
func (n *Node) end(parts *sync.WaitGroup) error {
	parts.Wait()
	n.trans.CloseStreams() // Close alone leaves pooled connections open
	err := n.raft.Shutdown().Error()
	n.trans.news.close()
	n.peers.close()
	return errors.Join(err, n.trans.Close(), n.config.Store.Close())
}

// halt stops the node and makes Run return why. Only the first call has an effect.
func (n *Node) halt(why error) {
	n.haltOnce.Do(func() {
		n.log.Error("this node stops: " + why.Error())
		n.stop(why)
	})
}

// retire ends the incarnation and hands leadership over, within 2 s. A failed leadership
// transfer can wedge raft (hashicorp/raft#696), which does no harm here, because the
// process is ending.
func (n *Node) retire() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	n.leaseKeeper.exit(ctx)
	if n.raft.State() == raft.Leader {
		_ = awaitFuture(ctx, n.raft.LeadershipTransfer())
	}
}

// isEnding reports whether the node is stopping, on purpose or because it must.
func (n *Node) isEnding() bool { return n.stopped.Err() != nil || n.leaseKeeper.isLeaving() }

// Ready returns a channel that is closed when the node serves. By then its incarnation is
// registered, so it has applied everything that was committed before.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// Name returns the node's name.
func (n *Node) Name() string { return n.config.Name }

// View calls f with this node's state under a read lock. f must be short and copy what it
// needs. It must not block or keep a reference to the state.
func (n *Node) View(f func(*fsm.State)) { n.machine.View(f) }

// Feed returns the events that this node has applied.
func (n *Node) Feed() *Feed { return n.feed }

// commitIndex returns the newest entry that this node knows to be committed.
func (n *Node) commitIndex() uint64 {
	if r := n.startedRaft.Load(); r != nil {
		return r.CommitIndex()
	}
	return 0
}

// newestEntry returns the index at which this node's log or snapshot ends. Raft must have started.
// Its own count lags for a moment after the store has entries, or the state has a snapshot.
func (n *Node) newestEntry() uint64 {
	stored, _ := n.config.Store.Log.LastIndex() // zero after an error
	return max(stored, n.raft.LastIndex(), uint64(n.machine.summary().applied))
}

// term returns the newest term that this node has seen.
func (n *Node) term() uint64 {
	if r := n.startedRaft.Load(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// entryApplied is called by the goroutine that applies entries, after each one. It must
// not block.
func (n *Node) entryApplied(out fsm.Outcome) {
	inc := n.commands.incarnation()
	for _, a := range out.Answers {
		if inc != 0 && a.From == inc && a.Number != 0 {
			if first, ok := n.commands.applied(a); ok {
				n.leaseKeeper.confirm(first)
				if n.config.Committed != nil {
					n.config.Committed(n.config.Clock.Boot() - first)
				}
			}
		}
	}
	for _, e := range out.Events {
		switch e.Kind {
		case turn.Said:
			n.counts.messages.Add(1)
		case turn.LeaderStarted:
			n.commands.rewind()
			n.leaseKeeper.poke()
		case turn.NodeUp, turn.NodeDown:
			n.leaseKeeper.poke()
			if e.Kind == turn.NodeDown && e.Session.Incarnation == inc && inc != 0 {
				if e.Why != turn.NodeExited {
					n.counts.lost.Add(1)
				}
				n.incarnationEnded(inc, ErrUnsent)
			}
		case turn.Detached:
			if e.Session.Incarnation == inc {
				n.seats.sessionEnded(e.Session, e.Why)
			}
		case turn.Renamed:
			if e.Why == turn.Moved && e.Session.Incarnation == inc {
				n.seats.sessionMoved(e.Session)
			}
		case turn.MemberAdded, turn.MemberChanged:
			if e.Node == n.config.Self {
				n.dropStrangers()
				poke(n.secrets.wake) // it may have become a voter
			}
			poke(n.membersChanged)
		case turn.MemberRemoved:
			n.dropRemoved()
			n.health.poke()
			poke(n.membersChanged)
		}
	}
	n.leaseKeeper.noteRenewals()
}

// snapshotRestored is called after a snapshot has replaced the state.
func (n *Node) snapshotRestored() {
	n.logRestore()
	n.dropRemoved()
	n.dropStrangers()
	poke(n.membersChanged)
	inc := n.commands.incarnation()
	if inc == 0 {
		return
	}
	var last uint64
	var live bool
	n.View(func(s *fsm.State) { last, live = s.Streams().Last(inc) })
	n.commands.snapshotRestored(last, func(number uint64) (a stream.Answer, ok bool) {
		n.View(func(s *fsm.State) { a, ok = s.Streams().Answer(inc, number) })
		return a, ok
	})
	if live {
		n.seats.syncAll(inc)
	} else {
		n.counts.lost.Add(1)
		n.log.Warn("this node's incarnation has ended, as the restored snapshot shows")
		n.incarnationEnded(inc, ErrUnknown) // the state forgets a stream's answers when the stream ends
	}
	n.leaseKeeper.poke()
}

// incarnationEnded is called by the goroutine that applies entries when the state has
// ended this node's incarnation. sent is the error for commands that a leader may have
// received.
func (n *Node) incarnationEnded(inc id.Incarnation, sent error) {
	n.commands.close(inc, sent)
	n.seats.incarnationEnded(inc)
	n.leaseKeeper.poke()
	n.health.poke()
}

// logRestore logs that a snapshot has replaced the state.
func (n *Node) logRestore() {
	if n.startedRaft.Load() == nil {
		n.log.Info("started from its newest snapshot", "index", n.machine.summary().applied)
		return
	}
	n.counts.installed.Add(1)
	n.log.Info("this node was far behind, and has restored a snapshot of the leader", "index", n.machine.summary().applied)
}
