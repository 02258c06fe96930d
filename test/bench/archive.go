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

// The goals for writing, in messages a second.
const (
	burstGoal  = 10_000
	steadyGoal = 3_000
	fillGoal   = 20_000
)

const searchers = 2 // who search without a pause while commits are measured

// restored is how the nodes of a cluster with a past begin. The first one has a snapshot and no log, as after
// a restore, so the ids of the generated messages are older than all entries.
type restored struct {
	archive string   // the folder with the archive that the next node gets a copy of; "" for an empty one
	applied id.Index // of that snapshot
}

// prepare writes the folder of a node before its first start.
func (r *restored) prepare(dir string, self id.Node, c nodeConfig) error {
	if c.Found {
		state, err := crowdedState(0, 0, 1)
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
		r.applied = state.Applied()
	}
	if c.Fills {
		return nil
	}
	if r.archive != "" {
		if err := os.CopyFS(dir, os.DirFS(r.archive)); err != nil {
			return err
		}
	}
	db, err := openArchive(dir)
	if err != nil {
		return err
	}
	return errors.Join(db.Write(archival.Batch{}, archival.Coverage{Through: r.applied}), db.Close())
}

// footprint holds the start time and the memory of a process.
type footprint struct {
	start  float64 // milliseconds until it serves
	memory float64 // resident MiB after it has answered each question
}

// footprint restarts the only process of a group, and measures it.
func (g *group) footprint(messages int) (f footprint, err error) {
	p := g.nodes[0]
	p.end(syscall.SIGTERM)
	began := time.Now()
	if err := p.start(); err != nil {
		return f, err
	}
	f.start = millis(time.Since(began))
	if g.authority != nil { // a node, and not plain SQLite
		if _, err := p.ask("check"); err != nil {
			return f, err
		}
	}
	if _, err := p.ask(fmt.Sprint("questions ", messages)); err != nil {
		return f, err
	}
	f.memory, err = p.ask("resident")
	return f, err
}

// measureStart measures the start and the memory of one node, with the generated archive and with an empty one.
func measureStart(b *bench) error {
	if err := b.generate(); err != nil {
		return err
	}
	measure := func(f *footprint, start func(*group) error) error {
		return b.withGroup(func(g *group) (err error) {
			if err = start(g); err == nil {
				*f, err = g.footprint(b.messages)
			}
			return err
		})
	}
	var large, empty, plain footprint
	err := errors.Join(
		measure(&large, func(g *group) error { return g.addNodes(1, &restored{archive: b.archive}) }),
		measure(&empty, func(g *group) error { return g.addNodes(1, &restored{}) }),
		measure(&plain, func(g *group) error { return g.start("sqlite", b.archive) }),
	)
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d messages: until a node serves", b.messages), "ms", large.start).beside("empty archive", empty.start).beside(plainSQLite, plain.start)
	b.add("resident memory after all searches", "MiB", large.memory).beside("empty archive", empty.memory).beside(plainSQLite, plain.memory)
	return nil
}

// measureFill measures how fast a new node copies the generated archive from the only other one.
func measureFill(b *bench) error {
	if err := b.generate(); err != nil {
		return err
	}
	return b.withGroup(func(g *group) error {
		plain, err := measurePlainWrites(g.dir, b.length/3)
		if err != nil {
			return err
		}
		r := &restored{archive: b.archive}
		if err := g.addCheckedNodes(1, r); err != nil {
			return err
		}
		r.archive = ""
		if err := g.addNodes(1, r); err != nil {
			return err
		}
		rate, err := g.nodes[1].ask(fmt.Sprint("fill-rate ", min(20*b.length, patience/2)))
		b.add(fmt.Sprintf("%d messages: rows that a new node copies", b.messages), "/s", rate).beside(plainSQLite, plain.rate).beside("goal", fillGoal)
		return err
	})
}

// measurePosts measures posts on three nodes that have the generated archive.
func measurePosts(b *bench) error {
	if err := b.generate(); err != nil {
		return err
	}
	return b.withGroup(func(g *group) error {
		plain, err := measurePlainWrites(g.dir, b.length/3)
		if err != nil {
			return err
		}
		if err := g.addCheckedNodes(3, &restored{archive: b.archive}); err != nil {
			return err
		}
		nodes, err := g.leaderFirst()
		if err != nil {
			return err
		}
		ask := func(command ...any) (answer float64) {
			if err == nil {
				answer, err = nodes[0].ask(fmt.Sprint(command...))
			}
			return answer
		}
		fullest := func() float64 { // since the last call
			all, unanswered := g.askAll("queued")
			err = cmp.Or(err, unanswered)
			return slices.Max(all)
		}
		calm := ask("talk-alone ", b.length/3)
		ask("search-begin ", b.messages)
		searched := ask("talk-alone ", b.length/3)
		ask("search-end")
		b.add("one post, p50", "ms", calm).beside(plainSQLite, plain.alone)
		b.add(fmt.Sprintf("one post while %d users search the leader, p50", searchers), "ms", searched).beside("without searches", calm).beside(plainSQLite, plain.alone)

		// The steady load comes first, so that it does not begin with the queues of the burst.
		var rates, queued [2]float64
		fullest()
		for half := range rates {
			rates[half], queued[half] = ask("talk-steady ", 5*b.length), fullest()
		}
		b.add(fmt.Sprintf("posts for %s, of %d a second", 10*b.length, steadyGoal), "/s", min(rates[0], rates[1])).beside(plainSQLite, plain.rate).beside("goal", steadyGoal)
		b.add("the fullest queue in the first half of that time", "%", queued[0])
		b.add("the fullest queue in the second half", "%", queued[1])
		b.add("rows of the leader that wait for the index then", "rows", ask("unindexed"))
		burst := (10 * b.length / 3).Round(time.Millisecond)
		b.add(fmt.Sprintf("posts for %s, %d in flight", burst, inFlight), "/s", ask("talk-rate ", burst)).beside(plainSQLite, plain.rate).beside("goal", burstGoal)
		b.add("the fullest queue meanwhile", "%", fullest())
		return err
	})
}

// addArchive adds the commands that measure the archive of a node. post posts a text.
func (c commands) addArchive(a *cluster.Archive, post func(string) error) {
	talk := func() error { return post(generatedText(rand.New(rand.NewPCG(rand.Uint64(), 1)))) }
	c.addLoad("talk", talk)
	var fullest atomic.Uint64
	watch := sync.OnceFunc(func() {
		go func() { // ends with the process
			for range time.Tick(20 * time.Millisecond) {
				fullest.Store(max(fullest.Load(), a.Report().Queued))
			}
		}()
	})
	c["queued"] = func(string) (float64, error) { watch(); return float64(fullest.Swap(0)), nil }
	c["unindexed"] = func(string) (float64, error) { return float64(a.Report().Unindexed), nil }
	c["talk-steady"] = timed(func(length time.Duration) (float64, error) {
		var count atomic.Int64
		began := time.Now()
		return rate(length, func() error {
			<-time.After(time.Until(began.Add(time.Duration(count.Add(1)) * time.Second / steadyGoal))) // the pace of the load
			return talk()
		})
	})
	c.addQuestions(func(q question) (int, error) { return q.ask(a) })
}

// watchFilling records when an archive that is about to start first has a gap. The function that it returns
// waits until the gaps are filled or a time has passed, and returns the rows a second.
func watchFilling(a *cluster.Archive) func(most time.Duration) (float64, error) {
	var began, ended time.Time
	var rows int64
	var most atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range time.Tick(5 * time.Millisecond) {
			r, now := a.Report(), time.Now()
			if began.IsZero() && len(r.Gaps) > 0 {
				began = now
			}
			if limit := most.Load(); (r.Complete() && r.Messages > 0) || (limit > 0 && !began.IsZero() && now.Sub(began) > time.Duration(limit)) {
				rows, ended = r.Messages, now
				return
			}
		}
	}()
	return func(limit time.Duration) (float64, error) {
		most.Store(int64(limit))
		<-done
		if began.IsZero() {
			return 0, errors.New("the archive never had a gap")
		}
		return float64(rows) / ended.Sub(began).Seconds(), nil
	}
}

// addQuestions adds the command questions, which asks each once, and search-begin and search-end, between
// which they are asked without a pause.
func (c commands) addQuestions(ask func(question) (int, error)) {
	var ending atomic.Bool
	c["questions"] = func(args string) (float64, error) {
		messages, err := strconv.Atoi(args)
		for _, q := range questions(messages) {
			if err == nil && !ending.Load() {
				_, err = ask(q)
			}
		}
		return 0, err
	}
	var running sync.WaitGroup
	errs := make([]error, searchers)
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
