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

// repairTime bounds each wait. It allows for a few comparisons between nodes, which are a minute apart.
const repairTime = 3 * time.Minute

// result holds the steps and findings of one seed.
type result struct {
	story   []string
	reached map[string]int
	broken  map[law]string // the first breach of each
}

// world is a cluster, and what the oracle knows of it. One goroutine uses it.
type world struct {
	*result
	t       *testing.T
	rand    *rand.Rand
	c       *sim.Cluster
	past    *past
	disks   map[*sim.Node]*disk
	backups []backup
}

func newResult() *result { return &result{reached: map[string]int{}, broken: map[law]string{}} }

// play plays a seed: an odd one on one node, and an even one on three. plant wraps each archive, and may be nil.
func (r *result) play(t *testing.T, seed uint64, plant func(cluster.ArchiveStore) cluster.ArchiveStore) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{result: r, t: t, rand: rand.New(rand.NewPCG(seed, 0)), past: new(past), disks: map[*sim.Node]*disk{}}
		w.c = sim.NewWith(t, 3-2*int(seed%2), sim.Options{
			OnDisk: true, PlantInArchive: plant, Logger: w.logger,
			Tune: func(c *raft.Config) { c.TrailingLogs = 1 },
			OpenArchive: func(dir, owner string) (cluster.ArchiveStore, error) {
				return archive.Open(dir, owner, strings.ToLower, w.logger("file"))
			},
		})
		defer w.c.Close()
		for _, n := range w.c.Nodes {
			w.disks[n] = new(disk)
		}
		u := newUsers(w)
		w.makePast(u, seed%5 == 0)
		talk := func() { u.talk(10 + w.rand.IntN(40)) }
		acts := []func(){
			talk, talk, talk, w.cutLogs, w.glance, w.glance, w.checkAll, w.checkWithNodeDown, w.checkWithNodeDown, w.mend,
			w.join, w.remove, w.remove, w.backUp, w.backUp, w.importBackup, w.restore, w.recover,
		}
		for range 2 + w.rand.IntN(2) {
			w.damageSome()
			for range w.rand.IntN(4) {
				pick(w.rand, acts)()
			}
			if w.rand.IntN(3) == 0 {
				w.mend()
			}
		}
		w.mend()
	})
}

func (w *world) makePast(u *users, indexed bool) {
	w.must(w.c.Nodes[0].Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20}))
	for part, acts := range []int{180, 130, 30} {
		u.talk(acts)
		if indexed && part == 0 {
			for range 30 {
				u.post(40)
			}
			w.pass(6 * time.Second) // for a round of indexing
		}
		for _, n := range w.c.Nodes {
			w.checkpoint(n)
		}
		if w.rand.IntN(2) == 0 {
			w.backUp()
		}
	}
	w.cutLogs()
}

func (w *world) logger(name string) hclog.Logger {
	if !*logs {
		return hclog.NewNullLogger()
	}
	return hclog.New(&hclog.LoggerOptions{Name: name, Output: w.t.Output(), TimeFormat: "04:05.000"})
}

func (w *world) logf(format string, args ...any) {
	w.story = append(w.story, time.Now().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	w.t.Cleanup(cancel)
	return ctx
}

func (w *world) patience() context.Context { return w.within(repairTime) }

// pass lets virtual time pass. After it no node touches a file until the caller blocks.
func (w *world) pass(d time.Duration) {
	time.Sleep(d) // virtual time
	synctest.Wait()
}

// eventually calls try until it returns nil, for repairTime at most.
func (w *world) eventually(try func() error) error {
	end := time.Now().Add(repairTime)
	for pause := 100 * time.Millisecond; ; pause += pause / 2 {
		err := try()
		if err == nil || !time.Now().Before(end) {
			return err
		}
		w.pass(min(pause, time.Until(end)))
	}
}

// catchUp returns when all nodes have applied all acts, and have had the time to store them.
func (w *world) catchUp() {
	for _, n := range w.c.Nodes {
		w.c.Await(n.Name+" serves", func() bool {
			if !n.Running() {
				w.t.Fatalf("%s has stopped: %v", n.Name, n.Err)
			}
			return n.Serves()
		})
		w.must(n.Read(w.patience()))
	}
	w.pass(150 * time.Millisecond)
}

// cutLogs takes two snapshots on each node, because a log reaches back to the older one.
func (w *world) cutLogs() {
	w.logf("the logs are cut")
	for range 2 {
		w.must(w.c.Nodes[0].Do(fsm.SetMotd{Text: time.Now().String()}))
		w.catchUp()
		for _, n := range w.c.Nodes {
			if err := w.eventually(func() error { return n.Inspector().Raft.Snapshot().Error() }); err != nil {
				w.breach(repairsEnd, fmt.Errorf("%s takes no snapshot: %w", n.Name, err))
			}
		}
	}
	if w.c.Nodes[0].FirstIndex() > 256 {
		w.reached["cut logs"]++
	}
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }
