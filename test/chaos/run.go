package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/test/chaos/load"
	"moniker/test/chaos/record"
	"moniker/test/chaos/report"
	"moniker/test/chaos/sabotage"
	"moniker/test/chaos/stage"
	"moniker/test/rig"
)

// Settings of the cluster. They are short, so that leases, grace periods and silences end within a
// run.
const (
	defaultTTL   = 5 * time.Second // some planted bugs set another one
	defaultGrace = 15 * time.Second
	interval     = time.Second
	misses       = 3
	finalLoad    = 5 * time.Second  // time with load after the recovery
	recoveryMax  = 60 * time.Second // time to recover after all repairs
	eraseWithin  = "5s"
)

// settings returns the cluster settings in the order in which they must be set, because the
// silence may not exceed the lease.
func settings(ttl, grace time.Duration) [][2]string {
	return [][2]string{
		{"keepalive.interval", interval.String()}, {"keepalive.misses", fmt.Sprint(misses)},
		{"lease.ttl", ttl.String()}, {"lease.grace", grace.String()},
		{"limit.history.messages", "100000"}, {"limit.history.bytes", fmt.Sprint(16 << 20)}, {"limit.all.history", "1000000"},
	}
}

// chaos is one run.
type chaos struct {
	options
	dir      string // temporary folder for the nodes' data
	ttl      time.Duration
	grace    time.Duration
	run      record.Run
	log      *runLog
	stage    *stage.Stage
	crowd    *load.Crowd
	injector *injector

	buildFlags []string // more flags for building the nodes

	faults   []fault
	findings []report.Finding
}

// run executes a run and returns its exit status. It prints its progress to standard output and
// writes everything to the report folder.
func run(ctx context.Context, o options) (exit int, err error) {
	return (&chaos{options: o}).execute(ctx)
}

// execute runs everything from building the nodes to judging the run.
func (c *chaos) execute(ctx context.Context) (exit int, err error) {
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.prepare(ctx); err != nil {
		return exitInvalid, err
	}
	if err := c.startCluster(ctx); err != nil {
		return exitInvalid, err
	}
	c.injectFaults(ctx)
	notRecovered := c.repairAll(ctx)
	c.log.print("clients disconnect, nodes stop, then the run is judged")
	c.run.Ops, c.run.Lines, c.run.Skips = c.crowd.Stop()
	c.crowd = nil
	c.collect(notRecovered)
	return c.finish()
}

// prepare creates the folders and builds the node program.
func (c *chaos) prepare(ctx context.Context) error {
	var err error
	if c.out == "" {
		if c.out, err = os.MkdirTemp("", "moniker-chaos-"); err != nil {
			return err
		}
	}
	if c.out, err = filepath.Abs(c.out); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(c.out, "logs"), 0o755); err != nil {
		return err
	}
	if c.dir, err = os.MkdirTemp("", "chaos"); err != nil { // a short path, because the length of socket paths is limited
		return err
	}
	if c.log, err = newRunLog(filepath.Join(c.out, "logs", "diary.txt")); err != nil {
		return err
	}
	c.log.print("seed %d: %s", c.seed, c.command())
	var bug sabotage.Bug
	if c.sabotage != "" {
		if bug, err = sabotage.Find(c.sabotage); err != nil {
			return err
		}
		c.log.print("the nodes have a planted bug: %s", bug.Summary)
	}
	c.ttl, c.grace = cmp.Or(bug.TTL, defaultTTL), cmp.Or(bug.Grace, defaultGrace)
	overlay, err := bug.Overlay(c.dir)
	if err != nil {
		return err
	}
	flags := append([]string{"-overlay", overlay}, c.buildFlags...)
	if c.race {
		flags = append(flags, "-race")
	}
	if err := rig.Build(ctx, c.program(), "moniker/test/chaos/node", flags...); err != nil {
		return fmt.Errorf("run this in moniker's source folder: %w", err)
	}
	return nil
}

func (c *chaos) program() string { return filepath.Join(c.dir, "node") }

// startCluster starts the nodes and then the clients.
func (c *chaos) startCluster(ctx context.Context) (err error) {
	wanted, err := selectFaults(allFaults(), c.options.faults)
	if err != nil {
		return err
	}
	began := time.Now()
	c.log.restartClock(began)
	asked := func(prefix string) bool {
		return canMount() && slices.ContainsFunc(wanted, func(f fault) bool { return strings.HasPrefix(f.name, prefix) })
	}
	c.stage, err = stage.Open(ctx, stage.Config{
		Dir: c.dir, Logs: filepath.Join(c.out, "logs"), Program: c.program(), Nodes: c.nodes, Past: c.seed%4 != 0,
		Loopback: c.loopback, SmallDisks: asked("disk-full"), PowerFaults: asked("power-"), Settings: settings(c.ttl, c.grace),
		HostNames: asked("dns-") || asked("lasting-dns"), Grace: c.grace, Began: began, Logf: c.log.debug,
	})
	if err != nil {
		return fmt.Errorf("start the cluster: %w", err)
	}
	c.run = record.Run{
		Command: c.command(), Seed: c.seed, Nodes: c.nodes, Began: began, Environment: c.stage.Environment(), TTL: c.ttl, Grace: c.grace, Silence: interval * misses,
	}
	for _, f := range wanted {
		if why := c.stage.Unavailable(f.kind); why != "" {
			c.run.Unavailable = append(c.run.Unavailable, f.name+": "+why)
			continue
		}
		c.faults = append(c.faults, f)
	}
	c.log.print("%d nodes: %s", c.nodes, c.stage.Environment())
	for _, why := range c.run.Unavailable {
		c.log.print("not available on this machine: %s", why)
	}
	c.crowd, err = load.Start(context.WithoutCancel(ctx), load.Config{ // clients stay until all faults are repaired
		Nodes: func() (nodes []load.Node) {
			for _, d := range c.stage.Endpoints() {
				nodes = append(nodes, load.Node{Name: d.Name, SSH: d.SSH, Dial: d.Dial})
			}
			return nodes
		},
		Clients: c.clients, Seed: c.seed, HostKey: c.stage.HostKey(), Operator: c.stage.Operator(), Began: began, Lasts: c.duration, Scribe: true,
	})
	if err != nil {
		return fmt.Errorf("start the clients: %w", err)
	}
	// Nodes that erase take snapshots and cut their logs. A scene needs the snapshots that it has asked for.
	if slices.ContainsFunc(c.faults, func(f fault) bool { return f.kind.Alone && !f.kind.ByClients }) {
		return nil
	}
	return c.stage.Set(ctx, "erase.within", eraseWithin)
}

// injectFaults injects faults for the length of the run.
func (c *chaos) injectFaults(ctx context.Context) {
	now := time.Now()
	c.injector = &injector{
		stage: c.stage, crowd: c.crowd, rng: rand.New(rand.NewPCG(uint64(c.seed), 7)), faults: c.faults, quick: c.quick,
		end: now.Add(c.duration), start: c.run.Began, logf: c.log.debug, active: map[int]string{},
	}
	// Run without faults first, to have a baseline.
	c.whileSampling(func() {
		c.injector.wait(ctx, min(3*time.Second, c.duration/5))
		c.injector.run(ctx)
	})
}

// whileSampling takes a sample every second while do runs.
func (c *chaos) whileSampling(do func()) {
	ctx, stop := context.WithCancel(context.Background())
	var beside sync.WaitGroup
	beside.Go(func() {
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			seen, did := c.stage.Sample(), c.crowd.Sample()
			seen.At, seen.Accepted, seen.Failed, seen.Latency = time.Since(c.run.Began), did.Accepted, did.Failed, did.Latency
			c.run.Samples = append(c.run.Samples, seen)
			c.log.progress(seen, c.injector.activeFaults())
		}
	})
	do()
	stop()
	beside.Wait()
}

// repairAll repairs all faults and waits until the cluster has recovered, still under load. It
// returns an error if it did not recover in time.
func (c *chaos) repairAll(ctx context.Context) (notRecovered error) {
	if ctx.Err() != nil {
		c.log.print("interrupted: faults are repaired, then the run is judged")
	}
	c.whileSampling(func() {
		mending, cancel := context.WithTimeout(context.Background(), recoveryMax)
		defer cancel()
		faults, err := c.stage.RepairAll(mending)
		c.run.Faults = append(c.injector.finished, faults...)
		from := time.Now()
		notRecovered = errors.Join(err, errors.Join(c.injector.repairErrors...), c.stage.AwaitRecovery(mending))
		if notRecovered == nil {
			c.log.debug("all faults are repaired; the cluster had recovered after %.1f s", time.Since(from).Seconds())
			quiet, cancel := context.WithTimeout(context.Background(), finalLoad)
			defer cancel()
			notRecovered = c.readArchives(mending)
			c.stage.ProbeStatus(context.Background(), "all faults are repaired")
			<-quiet.Done()
		}
	})
	c.run.Archives.Ledger = c.crowd.Scribe.Stop()
	return notRecovered
}

// readArchives stops the scribe, and reads the archive of every node when it is complete, or ctx has ended.
func (c *chaos) readArchives(ctx context.Context) error {
	c.crowd.Scribe.Stop()
	c.run.Archives.Incomplete = c.crowd.Scribe.ReadAll(ctx)
	setting, cancel := context.WithTimeout(context.Background(), recoveryMax)
	defer cancel()
	return c.stage.Set(setting, "erase.within", eraseWithin)
}

// collect reads the state of all nodes into the record.
func (c *chaos) collect(notRecovered error) {
	within := 40 * time.Second
	if notRecovered != nil {
		within = 5 * time.Second // the cluster has had its time
	}
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	if notRecovered == nil {
		missed, cancel := context.WithTimeout(ctx, interval*misses+c.ttl)
		<-missed.Done()
		cancel()
		c.findTraces()
	}
	sessions, left, err := c.stage.Remaining(ctx)
	if err != nil {
		c.log.debug("the remaining sessions are not known: %v", err)
	}
	lives := c.stage.Lives()
	c.run.End, err = c.stage.StopAndRead(ctx)
	if notRecovered == nil {
		notRecovered = err
	}
	c.run.End.Final = slices.DeleteFunc(c.run.End.Final, func(l record.Line) bool { return load.OfScribe(l.Place) || l.Place == stage.ProbeRoom })
	c.run.Faults = append(c.run.Faults, c.stage.Repairs()...)
	c.run.End.Sessions, c.run.End.Held = sessions, left
	c.run.Lives, c.run.Demands = lives, c.stage.Demands()
	c.run.Probes = c.stage.Probes()
	if notRecovered != nil {
		c.run.End.NotRecovered = strings.ReplaceAll(notRecovered.Error(), "\n", "; ")
	}
	c.run.Took = time.Since(c.run.Began)
	slices.SortFunc(c.run.Faults, func(a, b record.Fault) int { return int(a.From - b.From) })
}

// findTraces looks for the erased texts in the nodes' folders. erase.within has passed by now, and a busy machine
// gets some more time.
func (c *chaos) findTraces() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	traces, err := c.stage.Traces(ctx, c.run.Archives.ErasedTexts())
	c.run.Archives.Traces, c.run.Archives.ReadAtEnd = traces, err == nil
	if err != nil {
		c.log.print("not all files can be searched for erased texts: %v", err)
	}
}

// finish saves the record first, so that it can be judged again, and then judges the run and
// writes the report.
func (c *chaos) finish() (int, error) {
	written := filepath.Join(c.out, "run.json")
	err := writeFile(written, c.run.Write)
	if err == nil {
		c.log.print("judge this run again: go run ./test/chaos -judge %s", written)
	}
	began := time.Now()
	findings, inconclusive := judgeRun(&c.run, c.out)
	c.log.debug("judged in %.1f s: %d operations, %d messages on clients' screens", time.Since(began).Seconds(), len(c.run.Ops), len(c.run.Lines))
	c.findings = findings
	exit := exitStatus(findings, inconclusive)
	err = errors.Join(
		err,
		c.stage.SaveLogs(c.keep || exit == exitBroken),
		writeReport(c.out, &c.run, findings, inconclusive))
	for _, f := range findings {
		c.log.finding(f)
	}
	if inconclusive != nil {
		c.log.print("this run is inconclusive: %v", inconclusive)
	}
	c.log.print("report: %s", filepath.Join(c.out, "index.html"))
	c.log.print("run it again: %s", c.command())
	return exit, err
}

// close stops all clients and nodes and removes the temporary files.
func (c *chaos) close() error {
	var err error
	if c.crowd != nil {
		c.crowd.Stop()
	}
	if c.stage != nil {
		err = c.stage.Close()
	}
	if c.dir != "" {
		err = errors.Join(err, os.RemoveAll(c.dir))
	}
	if c.log != nil {
		err = errors.Join(err, c.log.close())
	}
	return err
}
