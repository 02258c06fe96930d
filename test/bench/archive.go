package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"moniker/cluster"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// Target write throughput, in messages per second.
const (
	burstGoal    = 10_000
	steadyGoal   = 3_000
	backfillGoal = 20_000
)

const backgroundSearchers = 2 // number of users who search continuously while commit latency is measured

// initialClusterData describes the initial data of a cluster that starts with existing history. The first node starts
// with a snapshot and no log, as it would after a restore, so the IDs of the generated messages precede all log
// entries.
type initialClusterData struct {
	archiveDir string   // directory of the archive to copy to the next node; "" for an empty archive
	applied    id.Index // log index of the first node's snapshot
}

// prepareDataDir populates a node's data directory before its first start.
func (s *initialClusterData) prepareDataDir(dir string, self id.Node, c nodeConfig) error {
	if c.Bootstrap {
		state, err := populatedState(0, 0, 1)
		if err != nil {
			return err
		}
		_, err = state.NextEpoch(benchCluster, member.Member{ID: self, Name: c.Name, Peer: c.Peer, Wall: id.Wall(time.Now().UnixMicro())})
		if err != nil {
			return err
		}
		if err := cluster.WriteStore(dir, state); err != nil {
			return err
		}
		s.applied = state.Applied()
	}
	if c.Backfills {
		return nil
	}
	if s.archiveDir != "" {
		if err := os.CopyFS(dir, os.DirFS(s.archiveDir)); err != nil {
			return err
		}
	}
	db, err := openArchive(dir)
	if err != nil {
		return err
	}
	return errors.Join(db.Write(archival.Batch{}, archival.Coverage{Through: s.applied}), db.Close())
}

// footprint holds the startup time and the memory use of a process.
type footprint struct {
	start  float64 // milliseconds until the process is ready
	memory float64 // RSS in MiB after the process has run every search case
}

// measureFootprint restarts the group's only process and measures its startup time and memory use.
func (g *processGroup) measureFootprint(messages int) (f footprint, err error) {
	p := g.nodes[0]
	p.stop(syscall.SIGTERM)
	began := time.Now()
	if err := p.start(); err != nil {
		return f, err
	}
	f.start = millis(time.Since(began))
	if g.authority != nil { // the process is a moniker node, not the SQLite baseline
		if _, err := p.call("check"); err != nil {
			return f, err
		}
	}
	if _, err := p.call(fmt.Sprint("questions ", messages)); err != nil {
		return f, err
	}
	f.memory, err = p.call("resident")
	return f, err
}

// measureStartup measures one node's startup time and memory use, with the generated archive and with an empty
// archive.
func measureStartup(b *bench) error {
	if err := b.generateArchive(); err != nil {
		return err
	}
	measure := func(f *footprint, start func(*processGroup) error) error {
		return b.withGroup(func(g *processGroup) (err error) {
			if err = start(g); err == nil {
				*f, err = g.measureFootprint(b.messages)
			}
			return err
		})
	}
	var large, empty, plain footprint
	err := errors.Join(
		measure(&large, func(g *processGroup) error { return g.addNodes(1, &initialClusterData{archiveDir: b.archiveDir}) }),
		measure(&empty, func(g *processGroup) error { return g.addNodes(1, &initialClusterData{}) }),
		measure(&plain, func(g *processGroup) error { return g.start("sqlite", b.archiveDir) }),
	)
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d messages: until a node serves", b.messages),
		"ms", large.start).withBaseline("empty archive", empty.start).withBaseline(plainSQLite, plain.start)
	b.add("resident memory after all searches", "MiB", large.memory).withBaseline("empty archive", empty.memory).withBaseline(plainSQLite, plain.memory)
	return nil
}

// measureBackfill measures how fast a new node backfills the generated archive from a single peer.
func measureBackfill(b *bench) error {
	if err := b.generateArchive(); err != nil {
		return err
	}
	return b.withGroup(func(g *processGroup) error {
		plain, err := measurePlainWrites(g.dir, b.duration/3)
		if err != nil {
			return err
		}
		r := &initialClusterData{archiveDir: b.archiveDir}
		if err := g.addNodesAndAwaitArchiveCheck(1, r); err != nil {
			return err
		}
		r.archiveDir = ""
		if err := g.addNodes(1, r); err != nil {
			return err
		}
		rate, err := g.nodes[1].call(fmt.Sprint("fill-rate ", min(20*b.duration, defaultTimeout/2)))
		b.add(fmt.Sprintf("%d messages: rows that a new node copies", b.messages),
			"/s", rate).withBaseline(plainSQLite, plain.rate).withBaseline("goal", backfillGoal)
		return err
	})
}

// measurePosts measures post latency and throughput on three nodes that have the generated archive.
func measurePosts(b *bench) error {
	if err := b.generateArchive(); err != nil {
		return err
	}
	return b.withGroup(func(g *processGroup) error {
		plain, err := measurePlainWrites(g.dir, b.duration/3)
		if err != nil {
			return err
		}
		if err := g.addNodesAndAwaitArchiveCheck(3, &initialClusterData{archiveDir: b.archiveDir}); err != nil {
			return err
		}
		nodes, err := g.nodesLeaderFirst()
		if err != nil {
			return err
		}
		ask := func(command ...any) (answer float64) {
			if err == nil {
				answer, err = nodes[0].call(fmt.Sprint(command...))
			}
			return answer
		}
		peakQueue := func() float64 { // peak archive queue usage on any node since the previous call
			all, callErr := g.callAll("queued")
			err = cmp.Or(err, callErr)
			return slices.Max(all)
		}
		idleLatency := ask("talk-alone ", b.duration/3)
		ask("search-begin ", b.messages)
		searchLatency := ask("talk-alone ", b.duration/3)
		ask("search-end")
		b.add("one post, p50", "ms", idleLatency).withBaseline(plainSQLite, plain.latency)
		b.add(fmt.Sprintf("one post while %d users search the leader, p50", backgroundSearchers),
			"ms", searchLatency).withBaseline("without searches", idleLatency).withBaseline(plainSQLite, plain.latency)

		// Run the steady load first, so that it does not inherit a backlog from the burst.
		var rates, queued [2]float64
		peakQueue()
		for half := range rates {
			rates[half], queued[half] = ask("talk-steady ", 5*b.duration), peakQueue()
		}
		b.add(fmt.Sprintf("posts for %s, of %d a second", 10*b.duration, steadyGoal),
			"/s", min(rates[0], rates[1])).withBaseline("goal", steadyGoal)
		b.add("the fullest queue in the first half of that time", "%", queued[0])
		b.add("the fullest queue in the second half", "%", queued[1])
		b.add("rows of the leader that wait for the index then", "rows", ask("unindexed"))
		burst := (10 * b.duration / 3).Round(time.Millisecond)
		b.add(fmt.Sprintf("posts for %s, %d in flight", burst, inFlight),
			"/s", ask("talk-rate ", burst)).withBaseline("goal", burstGoal)
		b.add("the fullest queue meanwhile", "%", peakQueue())
		return err
	})
}

// addArchiveCommands registers the commands that measure a node's archive. The post callback posts one message.
func (c commandHandlers) addArchiveCommands(a *cluster.Archive, post func(string) error) {
	talk := func() error { return post(generatedText(rand.New(rand.NewPCG(rand.Uint64(), 1)))) }
	c.addLoadCommands("talk", talk)
	var peakQueue atomic.Uint64
	watch := sync.OnceFunc(func() {
		go func() { // runs until the process exits
			for range time.Tick(20 * time.Millisecond) {
				peakQueue.Store(max(peakQueue.Load(), a.Report().Queued))
			}
		}()
	})
	c["queued"] = func(string) (float64, error) { watch(); return float64(peakQueue.Swap(0)), nil }
	c["unindexed"] = func(string) (float64, error) { return float64(a.Report().Unindexed), nil }
	c["talk-steady"] = withDurationArg(func(duration time.Duration) (float64, error) {
		var count atomic.Int64
		began := time.Now()
		return measureThroughput(duration, func() error {
			<-time.After(time.Until(began.Add(time.Duration(count.Add(1)) * time.Second / steadyGoal))) // limit the rate to steadyGoal
			return talk()
		})
	})
	c.addSearchCommands(func(q searchCase) (int, error) { return q.run(a) })
}

// watchBackfill times the backfill of an archive from the moment it first reports a gap. Call it before the node
// starts. The returned function waits until the backfill completes or the timeout expires, and returns the rate in
// rows per second.
func watchBackfill(a *cluster.Archive) func(timeout time.Duration) (float64, error) {
	var began, ended time.Time
	var rows int64
	var timeout atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range time.Tick(5 * time.Millisecond) {
			r, now := a.Report(), time.Now()
			if began.IsZero() && len(r.Gaps) > 0 {
				began = now
			}
			if limit := timeout.Load(); (r.Complete() && r.Messages > 0) || (limit > 0 && !began.IsZero() && now.Sub(began) > time.Duration(limit)) {
				rows, ended = r.Messages, now
				return
			}
		}
	}()
	return func(limit time.Duration) (float64, error) {
		timeout.Store(int64(limit))
		<-done
		if began.IsZero() {
			return 0, errors.New("the archive never had a gap")
		}
		return float64(rows) / ended.Sub(began).Seconds(), nil
	}
}

// addSearchCommands registers three commands. "questions" runs every search case once. "search-begin" starts running
// the cases continuously in the background, and "search-end" stops them.
func (c commandHandlers) addSearchCommands(ask func(searchCase) (int, error)) {
	var ending atomic.Bool
	c["questions"] = func(args string) (float64, error) {
		messages, err := strconv.Atoi(args)
		for _, q := range searchCases(messages) {
			if err == nil && !ending.Load() {
				_, err = ask(q)
			}
		}
		return 0, err
	}
	var running sync.WaitGroup
	errs := make([]error, backgroundSearchers)
	c["search-begin"] = func(args string) (float64, error) {
		for i := range errs {
			running.Go(func() {
				for errs[i] == nil && !ending.Load() {
					_, errs[i] = c["questions"](args)
				}
			})
		}
		return 0, nil
	}
	c["search-end"] = func(string) (float64, error) {
		ending.Store(true)
		defer ending.Store(false)
		running.Wait()
		return 0, cmp.Or(errs...)
	}
}
