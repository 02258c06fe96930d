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
	ttl   = 3 * time.Second
	grace = 2 * time.Second
	delay = time.Millisecond // latency of every link without faults

	keeps = 20 // messages that the state keeps of a place, so that most are only in the archives

	maxHosts = 10 // in one run, with those that were removed or not admitted
)

// testCluster is a simulated cluster with its clients and everything that is recorded. It exists
// inside a synctest bubble.
type testCluster struct {
	c        *sim.Cluster
	rec      *recorder
	log      nodeLog
	archives *archives
	names    []string
	seats    atomic.Int64
	stopped  atomic.Bool // tells the clients to stop
	quiet    atomic.Bool // tells the clients to act less often

	lenientStatus bool // see Plan

	mu         sync.Mutex
	hosts      []*hostNode
	applied    []*Applied
	silences   []Silence
	endings    []Ending
	faults     map[string]int
	leaders    map[id.Event]bool
	expiries   map[id.Event]bool
	latestTime id.Time // newest cluster time seen
	problems   []string
	watchers   sync.WaitGroup
	background sync.WaitGroup               // goroutines of faults
	latencies  map[oneWayLink]time.Duration // delay if a link is missing
	samples    []Sample
	committed  sim.StoredConfiguration // the newest one that a sample shows as committed

	// Only the goroutine that injects faults uses the rest.
	cuts          map[oneWayLink]int // number of faults that cut each link
	holds         map[string]int     // number of faults that hold each key, see hold
	lasting       []lastingFault     // the oldest first
	absent        *hostNode          // the voter that misses the changes of this round; may be nil
	changed       *hostNode          // the host that moved or joined last; may be nil
	moves         int                // number of ports that were given out
	lateUntil     time.Duration      // when the last late connection has had its effect
	slowestWrite  time.Duration      // of any disk since all nodes last served
	probes        []Probe
	calms         []Calm
	healings      []Healing
	falseStatuses []FalseStatus
}

// hostNode is a node, whether it runs or not. The cluster's mutex guards its fields.
type hostNode struct {
	*sim.Node
	process   int
	node      *cluster.Node // of the current process; nil if none runs
	ended     chan struct{} // closed when the current process has ended
	inspector sim.Inspector // of the newest process
	busy      bool          // a fault is stopping it
	removed   bool          // its removal was requested

	// Only the goroutine that injects faults uses the rest.
	formerPort int           // zero if it has never moved
	hinted     []string      // the hints of the current process
	write      time.Duration // how long its disk takes
	heldUntil  time.Duration // when the last of its late connections flows
	firewalled bool          // it cannot be dialled
}

// play executes a plan and returns the history. It must be called in a bubble.
func play(t *testing.T, p Plan) *History {
	w := &testCluster{
		names: []string{"ann", "bob", "cid", "dot"}, faults: map[string]int{}, cuts: map[oneWayLink]int{},
		leaders: map[id.Event]bool{}, expiries: map[id.Event]bool{},
		latencies: map[oneWayLink]time.Duration{}, holds: map[string]int{}, lenientStatus: p.LenientStatus,
	}
	w.archives = newArchives(w)
	var clients sync.WaitGroup
	h := &History{Seed: p.Seed, TTL: ttl, Grace: grace, Bursts: len(p.Bursts)}
	func() {
		defer func() {
			if r := recover(); r != nil {
				gave, ok := r.(aborted)
				if !ok {
					panic(r)
				}
				w.addProblem("%s", string(gave))
			}
		}()
		w.start(t, p)
		w.startClients(&clients, p)
		if !w.playBursts(p.Bursts) || !w.playRounds(p.Past) {
			return
		}
		w.runFaults(p)
		if !w.heal() {
			return
		}
		w.await(10*time.Second, w.clientsDidEnough) // the faults may have left them little time
		if !w.playRounds(p.Rounds) {
			return
		}
		w.stopped.Store(true)
		clients.Wait()
		w.finish(h)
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

// aborted is the panic value of the harness's Fatal. It ends the run, but the history up to then
// is still checked.
type aborted string

// abortingTB is a testing.TB whose Fatal ends the run and not the test.
type abortingTB struct{ *testing.T }

func (p abortingTB) Fatalf(format string, args ...any) { panic(aborted(fmt.Sprintf(format, args...))) }
func (p abortingTB) Fatal(args ...any)                 { panic(aborted(fmt.Sprint(args...))) }

// start creates the cluster with short leases.
func (w *testCluster) start(t *testing.T, p Plan) {
	o, scrubbing := sim.Options{Logger: w.log.logger, PlantInArchive: p.PlantInArchive}, time.Hour
	if p.SQLite {
		o.OpenArchive = func(dir, owner string) (cluster.ArchiveStore, error) {
			return archive.Open(dir, owner, strings.ToLower, hclog.NewNullLogger())
		}
	}
	if p.Scrubs {
		scrubbing = 5 * time.Second
	}
	w.c = sim.NewWith(abortingTB{t}, p.Nodes, o)
	first := w.c.Nodes[0]
	for _, s := range []struct {
		name  setting.Name
		value int64
	}{
		{setting.KeepaliveInterval, int64(clusterDuration(time.Second))}, {setting.LeaseTTL, int64(clusterDuration(ttl))}, {setting.LeaseGrace, int64(clusterDuration(grace))},
		{setting.LimitNames, 100}, {setting.LimitSessions, 1000}, {setting.LimitRoomMessages, keeps},
		{setting.EraseWithin, int64(clusterDuration(scrubbing))},
	} {
		if err := first.Do(fsm.SetSetting{Name: s.name, Value: s.value}); err != nil {
			panic(aborted(err.Error()))
		}
	}
	for _, a := range hostNames() {
		for _, b := range hostNames() {
			w.c.Net.SetLatency(a, b, delay)
		}
	}
	pause(2 * ttl) // all leases have the new TTL now
	w.rec = newRecorder()
	w.log.begin(w.rec.start)
	for _, n := range w.c.Nodes {
		w.addNode(n)
	}
	w.settle()
}

// hostNames returns the names of all hosts that a run can have, so that a fault of the network
// also holds for those that join later.
func hostNames() (names []string) {
	for i := range maxHosts {
		names = append(names, fmt.Sprint("n", i+1))
	}
	return names
}

// addNode adds a node that was started for the first time.
func (w *testCluster) addNode(n *sim.Node) *hostNode {
	h := &hostNode{Node: n}
	w.mu.Lock()
	w.hosts = append(w.hosts, h)
	w.mu.Unlock()
	w.processStarted(h)
	return h
}

// processStarted records a new process and starts recording what it applies, and its
// configurations.
func (w *testCluster) processStarted(h *hostNode) {
	w.mu.Lock()
	h.process++
	h.node, h.ended = h.Node.Node, make(chan struct{})
	tale := &Applied{Node: h.Name, Process: h.process}
	w.applied = append(w.applied, tale)
	at, inspector := process{h.node, h.Name, h.process, h.ended}, h.Inspector()
	h.inspector = inspector
	w.mu.Unlock()
	w.archives.processStarted(at.node)
	w.watchers.Go(func() { w.recordApplied(at.node, at.ended, tale) })
	w.watchers.Go(func() { w.recordConfigurations(at, inspector) })
}

// processEnded records that the process has ended or is about to.
func (w *testCluster) processEnded(h *hostNode) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if h.node != nil {
		h.node = nil
		close(h.ended)
	}
}

// recordApplied records what a process applies until it ends.
func (w *testCluster) recordApplied(node *cluster.Node, ended <-chan struct{}, tale *Applied) {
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
		if skipped > 0 && len(tale.Lines) > 0 {
			tale = &Applied{Node: tale.Node, Process: tale.Process}
			w.applied = append(w.applied, tale)
		}
		for _, e := range events {
			w.latestTime = max(w.latestTime, e.At)
			switch {
			case e.Kind == turn.Said && e.Place == room:
				tale.Lines = append(tale.Lines, Line{e.ID, e.Identity, e.Key, e.Text})
			case e.Kind == turn.LeaderStarted:
				w.leaders[e.ID] = true
			case e.Kind == turn.NodeDown && e.Why == turn.NodeExpired:
				w.expiries[e.ID] = true
			}
		}
		w.mu.Unlock()
	}
}

// linesOf returns the lines that a state has of the room.
func linesOf(s *fsm.State) (lines []Line) {
	for _, m := range s.History().Last(room, 1<<30) {
		lines = append(lines, Line{m.ID, m.From, m.Nick, m.Text})
	}
	return lines
}

// startClients starts several identities with several sessions each, and readers.
func (w *testCluster) startClients(all *sync.WaitGroup, p Plan) {
	ids := []id.Identity{"SHA256:amy", "SHA256:ben", "SHA256:cat", "SHA256:dan", "SHA256:eve"}
	for i := range 10 {
		c := &client{w: w, lane: i, who: ids[i%len(ids)], rand: rand.New(rand.NewPCG(p.Seed, uint64(i+1)))}
		all.Go(c.run)
	}
	for i := range 2 {
		c := &client{w: w, lane: 10 + i, rand: rand.New(rand.NewPCG(p.Seed, uint64(100+i)))}
		if p.StaleReads {
			all.Go(c.readStaleLoop)
			continue
		}
		all.Go(c.readLoop)
	}
	w.archives.startClients(all, p.Seed)
}

func (w *testCluster) running() bool { return !w.stopped.Load() }

// pick returns a random process. It returns false if that host does not run; the caller tries
// again later.
func (w *testCluster) pick(r *rand.Rand) (process, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := w.hosts[r.IntN(len(w.hosts))]
	if h.node == nil {
		return process{}, false
	}
	return process{h.node, h.Name, h.process, h.ended}, true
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
	for _, h := range w.all() {
		w.processEnded(h)
	}
	w.c.Close()
}

func (w *testCluster) all() []*hostNode {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]*hostNode(nil), w.hosts...)
}

// fillHistory copies everything recorded into the history.
func (w *testCluster) fillHistory(h *History) {
	if w.rec != nil {
		h.Ops, h.Notes = w.rec.snapshot()
	}
	if h.Settled == 0 {
		h.Settled, h.SettledAt = never, never
	}
	for _, t := range w.applied {
		h.Applied = append(h.Applied, *t)
	}
	h.FinalRoom = roomOf(h.Applied)
	h.countLines()
	h.Archives = *w.archives.book.Ledger()
	h.Log = w.log.String()
	h.Silences, h.Endings, h.Problems = w.silences, w.endings, w.problems
	h.Samples, h.Probes = w.samples, w.probes
	h.Calms = w.calms
	h.Healings = w.healings
	h.FalseStatuses = w.falseStatuses
	h.Effort = Effort{Leaders: len(w.leaders), Expiries: len(w.expiries), Faults: w.faults}
	h.Effort.Failovers = strings.Count(w.log.String(), "a majority has lost the leader") // counters end with their process
	h.Effort.count(h)
}

// proposeLater proposes a command in the background and calls then with the answer.
func (w *testCluster) proposeLater(on *hostNode, cmd fsm.Command, then func(fsm.Answer, error)) {
	w.mu.Lock()
	node := on.node
	w.mu.Unlock()
	if node == nil {
		return
	}
	w.background.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		a, err := node.Propose(ctx, cmd)
		w.rec.note("%s answers to %T: code %d, %v", on.Name, cmd, a.Code, err)
		if then != nil {
			then(a, err)
		}
	})
}
