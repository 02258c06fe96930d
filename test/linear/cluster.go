package linear

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/test/sim"
)

const (
	ttl         = 3 * time.Second
	grace       = 2 * time.Second
	baseLatency = time.Millisecond // latency of every link without faults

	inMemoryMessages = 20 // in-memory history limit per place; it is low, so that most messages exist only in the archives

	maxHosts = 10 // maximum number of hosts in a run, including hosts that were removed or failed to join
)

// testCluster is a simulated cluster with its clients and everything that is recorded. It exists
// inside a synctest bubble.
type testCluster struct {
	c         *sim.Cluster
	rec       *recorder
	log       nodeLog
	archives  *archiveWorkload
	names     []string // the nicknames that the random clients compete for
	seats     atomic.Int64
	stopped   atomic.Bool // tells the clients to stop
	throttled atomic.Bool // tells the clients to act less often

	lenientStatus bool // see Plan.LenientStatus

	mu           sync.Mutex
	hosts        []*hostNode
	applied      []*AppliedSegment
	outages      []Outage
	terminations []Termination
	faults       map[string]int
	leaders      map[id.Event]bool
	expiries     map[id.Event]bool
	latestTime   id.Time // newest cluster time seen
	problems     []string
	watchers     sync.WaitGroup
	background   sync.WaitGroup               // goroutines started by faults
	latencies    map[oneWayLink]time.Duration // links without an entry have baseLatency
	samples      []RaftSample
	committed    sim.StoredConfiguration // newest configuration that a sample shows as committed

	// The remaining fields are used only by the goroutine that injects faults.
	cuts            map[oneWayLink]int // number of faults that cut each link
	faultRefs       map[string]int     // number of active faults per key; see refCountFault
	persistent      []persistentFault  // active persistent faults, oldest first
	absentVoter     *hostNode          // the voter that is offline during this round's changes; may be nil
	lastChangedHost *hostNode          // the host that moved or joined last; may be nil
	moves           int                // number of ports allocated by newPort
	delayedUntil    time.Duration      // time by which all delayed connections have taken effect
	slowestWrite    time.Duration      // highest write latency of any disk since the last recovery
	probes          []Probe
	stablePeriods   []StablePeriod
	recoveries      []Recovery
	statusMisses    []FailureMissedByStatus
}

// hostNode tracks one node across restarts. Its fields are guarded by testCluster.mu.
type hostNode struct {
	*sim.Node
	process   int
	node      *cluster.Node // the current process; nil if none is running
	ended     chan struct{} // closed when the current process has ended
	inspector sim.Inspector // inspects the most recently started process
	stopping  bool          // a fault is stopping the node gracefully
	removed   bool          // the node's removal from the cluster was requested

	// The remaining fields are used only by the goroutine that injects faults.
	formerPort   int           // zero if the node has never changed its port
	hinted       []string      // address hints that the current process was started with
	writeLatency time.Duration // latency injected by the "slow disk" fault
	stalledUntil time.Duration // when the node's last delayed connection resumes
	firewalled   bool          // inbound connections are blocked
}

func (h *hostNode) currentProcess() process { return process{h.node, h.Name, h.process, h.ended} }

// runPlan executes a plan and returns the history. It must be called in a synctest bubble.
func runPlan(t *testing.T, p Plan) *History {
	w := &testCluster{
		names: []string{"ann", "bob", "cid", "dot"}, faults: map[string]int{}, cuts: map[oneWayLink]int{},
		leaders: map[id.Event]bool{}, expiries: map[id.Event]bool{},
		latencies: map[oneWayLink]time.Duration{}, faultRefs: map[string]int{}, lenientStatus: p.LenientStatus,
	}
	w.archives = newArchiveWorkload(w)
	var clients sync.WaitGroup
	h := &History{Seed: p.Seed, TTL: ttl, Grace: grace, Bursts: len(p.Bursts)}
	func() {
		defer func() {
			if r := recover(); r != nil {
				reason, ok := r.(abortReason)
				if !ok {
					panic(r)
				}
				w.addProblem("%s", string(reason))
			}
		}()
		w.start(t, p)
		if !p.NoLoad {
			w.startClients(&clients, p)
		}
		if p.Script != nil {
			p.Script(w)
		}
		if !w.runLeaderStalls(p.LeaderStalls) || !w.runBursts(p.Bursts) || !w.runFaultRounds(p.InitialRounds) {
			return
		}
		w.runFaults(p)
		if !w.heal() {
			return
		}
		w.await(10*time.Second, w.hasEnoughActivity) // the faults may have left the clients too little time
		if !w.runFaultRounds(p.Rounds) {
			return
		}
		w.stopped.Store(true)
		clients.Wait()
		w.checkFinalState(h)
		h.Complete = true
	}()
	w.stopped.Store(true)
	w.close()
	clients.Wait()
	w.background.Wait()
	w.watchers.Wait()
	w.fillHistory(h)
	return h
}

// abortReason is the value that abortingTB panics with. The panic ends the run, but the history recorded so far is
// still checked.
type abortReason string

// abortingTB is a testing.TB whose Fatal ends the run and not the test.
type abortingTB struct{ *testing.T }

func (p abortingTB) Fatalf(format string, args ...any) {
	panic(abortReason(fmt.Sprintf(format, args...)))
}
func (p abortingTB) Fatal(args ...any) { panic(abortReason(fmt.Sprint(args...))) }

// start creates the cluster with short leases.
func (w *testCluster) start(t *testing.T, p Plan) {
	o, scrubbing := sim.Options{Logger: w.log.logger, WrapArchive: p.WrapArchive}, time.Hour
	if p.SQLite {
		o.OpenArchive = func(dir, owner string) (cluster.ArchiveStore, error) {
			return archive.Open(dir, owner, strings.ToLower, hclog.NewNullLogger())
		}
	}
	if p.Scrubs {
		scrubbing = 5 * time.Second
	}
	w.c = sim.NewWithOptions(abortingTB{t}, p.Nodes, o)
	first := w.c.Nodes[0]
	for _, s := range []struct {
		name  setting.Name
		value int64
	}{
		{setting.KeepaliveInterval, int64(clusterDuration(time.Second))}, {setting.LeaseTTL, int64(clusterDuration(ttl))},
		{setting.LeaseGrace, int64(clusterDuration(grace))},
		{setting.LimitNames, 100}, {setting.LimitSessions, 1000}, {setting.LimitRoomMessages, inMemoryMessages},
		{setting.EraseWithin, int64(clusterDuration(scrubbing))},
	} {
		if err := first.Do(fsm.SetSetting{Name: s.name, Value: s.value}); err != nil {
			panic(abortReason(err.Error()))
		}
	}
	for _, a := range hostNames() {
		for _, b := range hostNames() {
			w.c.Net.SetLatency(a, b, baseLatency)
		}
	}
	pause(2 * ttl) // wait until all leases have the new TTL
	w.rec = newRecorder()
	w.log.setStartTime(w.rec.start)
	for _, n := range w.c.Nodes {
		w.addNode(n)
	}
	w.awaitMembership()
}

// hostNames returns the names of all hosts that a run can have, so that network faults also apply to hosts that join
// later.
func hostNames() (names []string) {
	for i := range maxHosts {
		names = append(names, fmt.Sprint("n", i+1))
	}
	return names
}

// addNode starts tracking a node after its first start, and returns the node's hostNode.
func (w *testCluster) addNode(n *sim.Node) *hostNode {
	h := &hostNode{Node: n}
	w.mu.Lock()
	w.hosts = append(w.hosts, h)
	w.mu.Unlock()
	w.onProcessStarted(h)
	return h
}

// onProcessStarted registers the host's new process and starts recording its applied messages and Raft configurations.
func (w *testCluster) onProcessStarted(h *hostNode) {
	w.mu.Lock()
	h.process++
	h.node, h.ended = h.Node.Node, make(chan struct{})
	segment := &AppliedSegment{Node: h.Name, Process: h.process}
	w.applied = append(w.applied, segment)
	proc, inspector := h.currentProcess(), h.Inspector()
	h.inspector = inspector
	w.mu.Unlock()
	w.archives.onProcessStarted(proc.node)
	w.watchers.Go(func() { w.recordApplied(proc.node, proc.ended, segment) })
	w.watchers.Go(func() { w.recordConfigurations(proc, inspector) })
}

// onProcessEnded records that the host's current process has exited or is about to exit.
func (w *testCluster) onProcessEnded(h *hostNode) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if h.node != nil {
		h.node = nil
		close(h.ended)
	}
}

// recordApplied records the messages, leader changes and lease expiries that a process applies, until the process
// ends.
func (w *testCluster) recordApplied(node *cluster.Node, ended <-chan struct{}, segment *AppliedSegment) {
	var after uint64
	for last := false; !last; {
		select {
		case <-ended:
			last = true
		case <-time.After(50 * time.Millisecond):
		}
		events, next, skipped := node.Feed().Next(after, 1<<20)
		after = next
		w.mu.Lock()
		if skipped > 0 && len(segment.Messages) > 0 {
			segment = &AppliedSegment{Node: segment.Node, Process: segment.Process}
			w.applied = append(w.applied, segment)
		}
		for _, e := range events {
			w.latestTime = max(w.latestTime, e.At)
			switch {
			case e.Kind == turn.Said && e.Place == room:
				segment.Messages = append(segment.Messages, Message{e.ID, e.Identity, e.Key, e.Text})
			case e.Kind == turn.LeaderStarted:
				w.leaders[e.ID] = true
			case e.Kind == turn.NodeDown && e.Cause == turn.NodeExpired:
				w.expiries[e.ID] = true
			}
		}
		w.mu.Unlock()
	}
}

// roomMessages returns the test room's messages that s holds in memory.
func roomMessages(s *fsm.State) (lines []Message) {
	for _, m := range s.History().Last(room, 1<<30) {
		lines = append(lines, Message{m.ID, m.From, m.Nick, m.Text})
	}
	return lines
}

// startClients starts two clients for each of five identities, two read-only clients and the archive workload.
func (w *testCluster) startClients(all *sync.WaitGroup, p Plan) {
	ids := []id.Identity{"SHA256:amy", "SHA256:ben", "SHA256:cat", "SHA256:dan", "SHA256:eve"}
	for i := range 10 {
		c := &client{w: w, clientID: i, identity: ids[i%len(ids)], rand: rand.New(rand.NewPCG(p.Seed, uint64(i+1)))}
		all.Go(c.run)
	}
	for i := range 2 {
		c := &client{w: w, clientID: 10 + i, rand: rand.New(rand.NewPCG(p.Seed, uint64(100+i)))}
		all.Go(c.readLoop)
	}
	w.archives.startClients(all, p.Seed)
}

func (w *testCluster) isRunning() bool { return !w.stopped.Load() }

// randomProcess returns the process of a random host. It returns false if that host is not running.
func (w *testCluster) randomProcess(r *rand.Rand) (process, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := w.hosts[r.IntN(len(w.hosts))]
	if h.node == nil {
		return process{}, false
	}
	return h.currentProcess(), true
}

func (w *testCluster) addProblem(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problems = append(w.problems, fmt.Sprintf(format, args...))
}

// close ends every process.
func (w *testCluster) close() {
	if w.c == nil {
		return
	}
	for _, h := range w.allHosts() {
		w.onProcessEnded(h)
	}
	w.c.Close()
}

func (w *testCluster) allHosts() []*hostNode {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]*hostNode(nil), w.hosts...)
}

// fillHistory copies everything recorded into the history.
func (w *testCluster) fillHistory(h *History) {
	if w.rec != nil {
		h.Ops, h.Annotations = w.rec.snapshot()
	}
	if h.Quiesced == 0 {
		h.Quiesced, h.QuiescedAt = never, never
	}
	for _, t := range w.applied {
		h.Applied = append(h.Applied, *t)
	}
	h.FinalRoom = mergeSegments(h.Applied)
	h.setMessageCounts()
	h.Archives = *w.archives.recorder.Ledger()
	h.Log = w.log.String()
	h.Outages, h.Terminations, h.Problems = w.outages, w.terminations, w.problems
	h.Samples, h.Probes = w.samples, w.probes
	h.StablePeriods = w.stablePeriods
	h.Recoveries = w.recoveries
	h.StatusMisses = w.statusMisses
	h.Activity = Activity{Leaders: len(w.leaders), Expiries: len(w.expiries), Faults: w.faults}
	h.Activity.Failovers = strings.Count(w.log.String(), "a majority has lost the leader") // counted in the log because a restart resets the node's counters
	h.Activity.countOps(h)
}

// proposeAsync proposes cmd through a host in the background and passes the result to done, which may be nil. It does
// nothing if the host is not running.
func (w *testCluster) proposeAsync(via *hostNode, cmd fsm.Command, done func(fsm.Answer, error)) {
	w.mu.Lock()
	node := via.node
	w.mu.Unlock()
	if node == nil {
		return
	}
	w.background.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		a, err := node.Propose(ctx, cmd)
		w.rec.annotate("%s answers to %T: code %d, %v", via.Name, cmd, a.Code, err)
		if done != nil {
			done(a, err)
		}
	})
}
