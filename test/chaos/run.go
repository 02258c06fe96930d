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
	"moniker/test/chaos/verdict"
)

// Timing of the cluster and the run. The cluster's durations are short, so that leases, grace periods and keepalive
// timeouts expire within a run.
const (
	defaultTTL        = 5 * time.Second // some planted bugs override the TTL
	defaultGrace      = 15 * time.Second
	keepaliveInterval = time.Second
	keepaliveMisses   = 3
	finalLoadDuration = 5 * time.Second  // how long the load continues after the cluster has recovered
	recoveryTimeout   = 60 * time.Second // how long the cluster may take to recover after all faults are repaired
	eraseWithin       = "5s"
)

// clusterSettings returns the cluster settings in the order in which they must be applied. The order matters because
// the keepalive timeout may not exceed the lease TTL.
func clusterSettings(ttl, grace time.Duration) [][2]string {
	return [][2]string{
		{"keepalive.interval", keepaliveInterval.String()}, {"keepalive.misses", fmt.Sprint(keepaliveMisses)},
		{"lease.ttl", ttl.String()}, {"lease.grace", grace.String()},
		{"limit.history.messages", "100000"}, {"limit.history.bytes", fmt.Sprint(16 << 20)}, {"limit.all.history", "1000000"},
	}
}

// harness holds the state of one chaos run.
type harness struct {
	options
	dir       string // temporary directory for the nodes' data
	ttl       time.Duration
	grace     time.Duration
	run       record.Run
	log       *runLog
	stage     *stage.Stage
	generator *load.Generator
	injector  *injector

	buildFlags      []string // more flags for building the nodes
	program         string   // path of the node program
	previousProgram string   // path of the previous release's node program; empty without -beside

	faults   []fault
	findings []report.Finding
}

// run executes a chaos run and returns its exit status. It prints its progress to standard output and writes all
// results to the report directory.
func run(ctx context.Context, o options) (exit int, err error) {
	return (&harness{options: o}).execute(ctx)
}

// execute performs all phases of a run, from building the nodes to checking the invariants.
func (h *harness) execute(ctx context.Context) (exit int, err error) {
	defer func() { err = errors.Join(err, h.close()) }()
	if err := h.prepare(ctx); err != nil {
		return exitInvalid, noVerdict("the nodes were not built", cmp.Or(context.Cause(ctx), err))
	}
	if err := h.startCluster(ctx); err != nil {
		err = fmt.Errorf("%w\nThe nodes' logs are in %s", cmp.Or(context.Cause(ctx), err), filepath.Join(h.out, "logs"))
		return exitInvalid, noVerdict("the run ended before its first fault", err)
	}
	h.injectFaults(ctx)
	notRecovered := h.repairAll(ctx)
	h.log.print("clients disconnect, nodes stop, then the run is judged")
	h.run.Ops, h.run.Lines, h.run.Skips = h.generator.Stop()
	h.generator = nil
	h.collectFinalState(notRecovered)
	return h.checkAndReport()
}

// prepare creates the directories and builds the node programs.
func (h *harness) prepare(ctx context.Context) error {
	var err error
	if h.out == "" {
		if h.out, err = os.MkdirTemp("", "moniker-chaos-"); err != nil {
			return err
		}
	}
	if h.out, err = filepath.Abs(h.out); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(h.out, "logs"), 0o755); err != nil {
		return err
	}
	if h.dir, err = os.MkdirTemp("", "chaos"); err != nil { // a short path, because the length of socket paths is limited
		return err
	}
	if h.dir, err = filepath.Abs(h.dir); err != nil {
		return err
	}
	if h.log, err = newRunLog(filepath.Join(h.out, "logs", "diary.txt")); err != nil {
		return err
	}
	h.log.print("seed %d: %s", h.seed, h.command())
	var bug sabotage.Bug
	if h.sabotage != "" {
		if bug, err = sabotage.Find(h.sabotage); err != nil {
			return err
		}
		h.log.print("the nodes have a planted bug: %s", bug.Summary)
	}
	h.ttl, h.grace = cmp.Or(bug.TTL, defaultTTL), cmp.Or(bug.Grace, defaultGrace)
	h.log.print("building the nodes, which takes minutes the first time")
	return h.buildPrograms(ctx, bug)
}

// startCluster starts the nodes and then the clients.
func (h *harness) startCluster(ctx context.Context) (err error) {
	wanted, err := selectFaults(allFaults(), h.options.faults)
	if err != nil {
		return err
	}
	began := time.Now()
	h.log.restartClock(began)
	h.log.print("starting the nodes and the clients")
	asked := func(prefix string) bool {
		return canMount() && slices.ContainsFunc(wanted, func(f fault) bool { return strings.HasPrefix(f.name, prefix) })
	}
	h.stage, err = stage.Open(ctx, stage.Config{
		Dir: h.dir, Logs: filepath.Join(h.out, "logs"), Nodes: h.nodes, CompactBeforeJoin: h.seed%4 != 0,
		Program: h.program, PreviousProgram: h.previousProgram, ClockSkew: h.skew,
		Loopback: h.loopback, SmallDisks: asked("disk-full"), PowerFaults: asked("power-"), Settings: clusterSettings(h.ttl, h.grace),
		HostNames: asked("dns-") || asked("lasting-dns"), TTL: h.ttl, Grace: h.grace, Began: began, Logf: h.log.debug,
		SuspendClients: func(node string) (int, func()) { return h.generator.Suspend(node) },
	})
	if err != nil {
		return fmt.Errorf("start the cluster: %w", err)
	}
	h.run = record.Run{
		Command: h.command(), Seed: h.seed, Nodes: h.nodes, Began: began, Environment: h.stage.Environment(), TTL: h.ttl,
		Grace: h.grace, KeepaliveTimeout: keepaliveInterval * keepaliveMisses, Strict: h.strict,
	}
	for _, f := range wanted {
		if h.each {
			h.run.Required = append(h.run.Required, f.name)
		}
		if reason := h.stage.UnavailableReason(f.kind); reason != "" {
			h.run.Unavailable = append(h.run.Unavailable, f.name+": "+reason)
			continue
		}
		h.faults = append(h.faults, f)
	}
	h.log.print("%d nodes: %s", h.nodes, h.stage.Environment())
	for _, line := range describeUnavailable(h.run.Unavailable) {
		h.log.print("%s", line)
	}
	h.generator, err = load.Start(context.WithoutCancel(ctx), load.Config{ // clients keep running until all faults are repaired
		Nodes: func() (nodes []load.Node) {
			for _, d := range h.stage.Endpoints() {
				nodes = append(nodes, load.Node{Name: d.Name, SSH: d.SSH, Dial: d.Dial})
			}
			return nodes
		},
		Clients: h.clients, Seed: h.seed, HostKey: h.stage.HostKey(), Operator: h.stage.Operator(), Began: began, RunLength: h.duration, ArchiveWorkload: true,
	})
	if err != nil {
		return fmt.Errorf("start the clients: %w", err)
	}
	// Do not shorten the erase.within setting if the run includes a multi-step fault scenario on the nodes. Such a
	// scenario must control when snapshots are taken, but an erasure would make the nodes take snapshots and truncate
	// their logs.
	if slices.ContainsFunc(h.faults, func(f fault) bool { return f.kind.Exclusive && !f.kind.ClientsOnly }) {
		return nil
	}
	return h.generator.ChangeSettings(map[string]string{"erase.within": eraseWithin})
}

// injectFaults injects faults for the length of the run.
func (h *harness) injectFaults(ctx context.Context) {
	now := time.Now()
	h.injector = &injector{
		stage: h.stage, generator: h.generator, rng: rand.New(rand.NewPCG(uint64(h.seed), 7)), faults: h.faults, quick: h.quick,
		each: h.each, end: now.Add(h.duration), start: h.run.Began, logf: h.log.debug, active: map[int]string{},
	}
	// Run without faults first, to have a baseline.
	h.runWithSampling(func() {
		h.injector.wait(ctx, min(3*time.Second, h.duration/5))
		h.injector.run(ctx)
	})
}

// runWithSampling calls the function and samples the cluster every second until the function returns.
func (h *harness) runWithSampling(do func()) {
	ctx, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			seen, counts := h.stage.Sample(), h.generator.Sample()
			seen.At, seen.Accepted, seen.Failed, seen.Latency = time.Since(h.run.Began), counts.Accepted, counts.Failed, counts.Latency
			h.run.Samples = append(h.run.Samples, seen)
			h.log.showProgress(seen, h.injector.activeFaults())
		}
	})
	do()
	stop()
	wg.Wait()
}

// repairAll repairs all faults and waits for the cluster to recover while the clients keep running. It returns an
// error if the cluster does not recover in time.
func (h *harness) repairAll(ctx context.Context) (notRecovered error) {
	if ctx.Err() != nil {
		h.log.print("interrupted: faults are repaired, then the run is judged")
	}
	h.runWithSampling(func() {
		repairCtx, cancel := context.WithTimeout(context.Background(), recoveryTimeout)
		defer cancel()
		faults, err := h.stage.RepairAll(repairCtx)
		h.run.Faults = append(h.injector.finished, faults...)
		from := time.Now()
		notRecovered = errors.Join(err, errors.Join(h.injector.repairErrors...), h.stage.AwaitRecovery(repairCtx))
		if notRecovered == nil {
			h.log.debug("all faults are repaired; the cluster had recovered after %.1f s", time.Since(from).Seconds())
			quiet, cancel := context.WithTimeout(context.Background(), finalLoadDuration)
			defer cancel()
			notRecovered = h.readArchives(repairCtx)
			h.stage.ProbeStatus(context.Background(), "all faults are repaired")
			<-quiet.Done()
		}
	})
	h.run.Archives.Ledger = h.generator.ArchiveWorkload.Stop()
	return notRecovered
}

// readArchives stops the archive workload and reads the archive of every node. It waits for each archive to become
// complete until ctx is done.
func (h *harness) readArchives(ctx context.Context) error {
	h.generator.ArchiveWorkload.Stop()
	h.run.Archives.Incomplete = h.generator.ArchiveWorkload.ReadAll(ctx)
	setting, cancel := context.WithTimeout(context.Background(), recoveryTimeout)
	defer cancel()
	return h.stage.ChangeSetting(setting, "erase.within", eraseWithin)
}

// collectFinalState reads the state of all nodes into the record.
func (h *harness) collectFinalState(notRecovered error) {
	within := 40 * time.Second
	if notRecovered != nil {
		within = 5 * time.Second // the recovery has already failed, so do not wait long
	}
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	if notRecovered == nil {
		missed, cancel := context.WithTimeout(ctx, keepaliveInterval*keepaliveMisses+h.ttl)
		<-missed.Done()
		cancel()
		h.findErasedTexts()
	}
	sessions, left, err := h.stage.RemainingSessions(ctx)
	if err != nil {
		h.log.debug("the remaining sessions are not known: %v", err)
	}
	lives := h.stage.ProcessLifetimes()
	h.run.End, err = h.stage.StopAndRead(ctx)
	if notRecovered == nil {
		notRecovered = err
	}
	h.run.End.History = slices.DeleteFunc(h.run.End.History, func(l record.ScreenMessage) bool {
		return load.IsArchiveWorkloadRoom(l.Place) || l.Place == stage.ProbeRoom
	})
	h.run.Faults = append(h.run.Faults, h.stage.Repairs()...)
	h.run.End.Sessions, h.run.End.Held = sessions, left
	h.run.Lifetimes, h.run.ProgressChecks = lives, h.stage.ProgressChecks()
	h.run.Probes = h.stage.Probes()
	if notRecovered != nil {
		h.run.End.NotRecovered = strings.ReplaceAll(notRecovered.Error(), "\n", "; ")
	}
	h.run.Took = time.Since(h.run.Began)
	slices.SortFunc(h.run.Faults, func(a, b record.Fault) int { return int(a.From - b.From) })
}

// findErasedTexts searches the nodes' data directories for the texts of erased messages. It is called after the
// erase.within deadline, but gives the nodes some extra time in case the machine is busy.
func (h *harness) findErasedTexts() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	traces, err := h.stage.FindErasedTexts(ctx, h.run.Archives.ErasedTexts())
	h.run.Archives.Traces, h.run.Archives.ReadAtEnd = traces, err == nil
	if err != nil {
		h.log.print("not all files can be searched for erased texts: %v", err)
	}
}

// checkAndReport saves the record, checks the invariants and writes the report. It saves the record first, so that
// the run can be checked again later.
func (h *harness) checkAndReport() (int, error) {
	written := filepath.Join(h.out, "run.json")
	err := writeFile(written, h.run.Write)
	if err == nil {
		h.log.print("judge this run again: go run ./test/chaos -judge %s", written)
	}
	began := time.Now()
	findings, inconclusive := checkRun(&h.run, h.out)
	h.log.debug("judged in %.1f s: %d operations, %d messages on clients' screens", time.Since(began).Seconds(), len(h.run.Ops), len(h.run.Lines))
	h.findings = findings
	exit := exitStatus(&h.run, findings, inconclusive)
	err = errors.Join(
		err,
		h.stage.SaveLogs(h.keepData || exit == exitViolated),
		writeReport(h.out, &h.run, findings, inconclusive))
	for _, f := range findings {
		h.log.printFinding(f)
	}
	if h.beside != "" {
		previous, current := verdict.MixedSamples(&h.run)
		h.log.print("while both releases ran, the previous one led for about %d s and the current one for %d s", previous, current)
	}
	if inconclusive != nil {
		h.log.print("this run is inconclusive: %v", inconclusive)
	}
	h.log.print("%s", describeVerdict(exit, len(h.run.Faults)))
	h.log.print("report: %s", filepath.Join(h.out, "index.html"))
	h.log.print("run it again: %s", h.command())
	return exit, err
}

// close stops all clients and nodes and removes the temporary files.
func (h *harness) close() error {
	var err error
	if h.generator != nil {
		h.generator.Stop()
	}
	if h.stage != nil {
		err = h.stage.Close()
	}
	if h.dir != "" {
		err = errors.Join(err, os.RemoveAll(h.dir))
	}
	if h.log != nil {
		err = errors.Join(err, h.log.close())
	}
	return err
}
