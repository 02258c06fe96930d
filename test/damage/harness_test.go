package damage

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/test/sim"
)

// repairTimeout bounds each wait. It allows for a few comparisons between nodes, which are a minute apart.
const repairTimeout = 3 * time.Minute

// seedResult holds the steps and findings of one seed.
type seedResult struct {
	trace      []string
	reached    map[string]int
	violations map[invariant]string // the first violation of each invariant
	falseAlarm bool                 // see falseAlarms
}

// harness holds a simulated cluster and the oracle's model of it. It is not safe for concurrent use.
type harness struct {
	*seedResult
	t       *testing.T
	rand    *rand.Rand
	c       *sim.Cluster
	model   *historyModel
	disks   map[*sim.Node]*diskState
	backups []backup
}

func newSeedResult() *seedResult {
	return &seedResult{reached: map[string]int{}, violations: map[invariant]string{}}
}

// runSeed runs the simulation for one seed. Odd seeds start with one node, and even seeds with three. wrapArchive, if
// not nil, wraps each node's archive.
func (r *seedResult) runSeed(t *testing.T, seed uint64, wrapArchive func(cluster.ArchiveStore) cluster.ArchiveStore) {
	synctest.Test(t, func(t *testing.T) {
		w := &harness{seedResult: r, t: t, rand: rand.New(rand.NewPCG(seed, 0)), model: new(historyModel), disks: map[*sim.Node]*diskState{}}
		w.c = sim.NewWithOptions(t, 3-2*int(seed%2), sim.Options{
			OnDisk: true, WrapArchive: wrapArchive, Logger: w.logger,
			Tune: func(c *raft.Config) { c.TrailingLogs = 1 },
			OpenArchive: func(dir, owner string) (cluster.ArchiveStore, error) {
				return archive.Open(dir, owner, strings.ToLower, w.logger("file"))
			},
		})
		defer w.c.Close()
		for _, n := range w.c.Nodes {
			w.disks[n] = new(diskState)
		}
		u := newWorkload(w)
		w.buildHistory(u, seed%5 == 0)
		talk := func() { u.runActions(10 + w.rand.IntN(40)) }
		actions := []func(){
			talk, talk, talk, w.compactLogs, w.queryAllNodes, w.queryAllNodes, w.checkAllArchives, w.checkWithNodeDown, w.checkWithNodeDown, w.runRepairProcedure,
			w.joinNode, w.removeNode, w.removeNode, w.backUp, w.backUp, w.importBackup, w.restoreBackup, w.recoverFromOneNode,
		}
		for range 2 + w.rand.IntN(2) {
			w.damageRandomNodes()
			for range w.rand.IntN(4) {
				randomElement(w.rand, actions)()
			}
			if w.rand.IntN(3) == 0 {
				w.runRepairProcedure()
			}
		}
		w.runRepairProcedure()
	})
}

func (h *harness) buildHistory(u *workload, indexed bool) {
	h.must(h.c.Nodes[0].Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20}))
	for part, actions := range []int{180, 130, 30} {
		u.runActions(actions)
		if indexed && part == 0 {
			for range 30 {
				u.post(40)
			}
			h.advanceTime(6 * time.Second) // wait for an indexing round
		}
		for _, n := range h.c.Nodes {
			h.checkpoint(n)
		}
		if h.rand.IntN(2) == 0 {
			h.backUp()
		}
	}
	h.compactLogs()
}

func (h *harness) logger(name string) hclog.Logger {
	if !*logs {
		return hclog.NewNullLogger()
	}
	return hclog.New(&hclog.LoggerOptions{Name: name, Output: h.t.Output(), TimeFormat: "04:05.000"})
}

func (h *harness) logf(format string, args ...any) {
	h.trace = append(h.trace, time.Now().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

func (h *harness) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *harness) timeoutContext(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	h.t.Cleanup(cancel)
	return ctx
}

func (h *harness) repairContext() context.Context { return h.timeoutContext(repairTimeout) }

// advanceTime advances virtual time by d. Afterwards no node touches a file until the caller blocks.
func (h *harness) advanceTime(d time.Duration) {
	synctest.Sleep(d) // virtual time
}

// eventually calls try until it returns nil, for repairTimeout at most.
func (h *harness) eventually(try func() error) error {
	end := time.Now().Add(repairTimeout)
	for pause := 100 * time.Millisecond; ; pause += pause / 2 {
		err := try()
		if err == nil || !time.Now().Before(end) {
			return err
		}
		h.advanceTime(min(pause, time.Until(end)))
	}
}

// catchUp waits until all nodes have applied all committed entries and have had time to archive them.
func (h *harness) catchUp() {
	for _, n := range h.c.Nodes {
		h.c.Await(n.Name+" serves", func() bool {
			if !n.Running() {
				h.t.Fatalf("%s has stopped: %v", n.Name, n.Err)
			}
			return n.IsServing()
		})
		h.must(n.Read(h.repairContext()))
	}
	h.advanceTime(150 * time.Millisecond)
}

// compactLogs compacts each node's log. It takes two snapshots, because the log is retained back to the older one.
func (h *harness) compactLogs() {
	h.logf("the logs are cut")
	for range 2 {
		h.must(h.c.Nodes[0].Do(fsm.SetMotd{Text: time.Now().String()}))
		h.catchUp()
		for _, n := range h.c.Nodes {
			if err := h.eventually(func() error { return n.Inspector().Raft.Snapshot().Error() }); err != nil {
				h.recordViolation(repairsTerminate, fmt.Errorf("%s takes no snapshot: %w", n.Name, err))
			}
		}
	}
	if h.c.Nodes[0].FirstIndex() > 256 {
		h.reached["cut logs"]++
	}
}

func randomElement[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }
