package linear

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	"moniker/cluster"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/test/sim"
	"moniker/test/support/ledger"
	"moniker/test/support/ledger/scribe"
)

const (
	// backfillTimeout is the time within which every archive must be complete after all faults have ended.
	backfillTimeout     = 60 * time.Second
	minRetainedMessages = 100 // a run is inconclusive unless it verifies that the archives retained at least this many messages
)

// checkArchives checks the invariants "History is kept" and "Nothing erased comes back".
func checkArchives(h *History) (found []Finding) {
	v := h.archiveVerdict()
	for _, invariant := range []string{ledger.Kept, ledger.Erased} {
		for _, violation := range v.Violations[invariant] {
			found = append(found, Finding{Checker: invariant, Message: violation})
		}
	}
	for _, what := range h.Incomplete {
		found = append(found, Finding{Checker: ledger.Kept, Message: what})
	}
	if err := v.RequireCoverage(minRetainedMessages, ledger.Kinds()...); err != nil {
		found = append(found, Finding{Checker: "effort", Class: Inconclusive, Message: fmt.Sprintf("%v: the run is inconclusive", err)})
	}
	return found
}

// archiveVerdict checks the archive reads against the archive writers' actions and the other clients' posts.
func (h *History) archiveVerdict() ledger.Verdict {
	l := ledger.Ledger{Ops: slices.Clone(h.Archives.Ops), Looks: h.Archives.Looks}
	for _, op := range h.Ops {
		a := ledger.Op{Span: ledger.Span{To: ledger.Never}, Kind: ledger.Post, Who: string(op.Identity), Place: room, Text: op.Text}
		if op.Outcome == OK {
			a.Span, a.Outcome = scribe.SingleIndexSpan(op.Event.Index), ledger.Done
		}
		if op.Kind == Post && (op.Outcome == OK || op.Outcome == Unknown) {
			l.Ops = append(l.Ops, a)
		}
	}
	return l.Check()
}

// archiveWorkload generates load on the nodes' archives and injects faults into them.
type archiveWorkload struct {
	w        *testCluster
	recorder *scribe.Recorder

	mu        sync.Mutex
	processes []*cluster.Node // every process that was ever started
	destroyed archival.Ranges // log entries whose last archived copy a fault has destroyed

	backups map[*hostNode]sim.ArchiveCopy // used only by the goroutine that injects faults
}

func newArchiveWorkload(w *testCluster) *archiveWorkload {
	a := &archiveWorkload{w: w, backups: map[*hostNode]sim.ArchiveCopy{}}
	a.recorder = scribe.NewRecorder(a.maxAppliedIndex)
	return a
}

func (a *archiveWorkload) onProcessStarted(n *cluster.Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.processes = append(a.processes, n)
}

// maxAppliedIndex returns the highest log index that any process has applied.
func (a *archiveWorkload) maxAppliedIndex() (at id.Index) {
	a.mu.Lock()
	all := a.processes
	a.mu.Unlock()
	for _, n := range all {
		at = max(at, scribe.AppliedIndex(n))
	}
	return at
}

// startClients starts the archive workload's clients: two writers, a reader and an operator. The reader also queries
// nodes that are isolated or lagging. The operator tells nodes to stop waiting for entries that faults have
// destroyed.
func (a *archiveWorkload) startClients(all *sync.WaitGroup, seed uint64) {
	every := func(clientID uint64, minPause, maxPause int, do func(*cluster.Node), end func()) {
		c := &client{w: a.w, rand: rand.New(rand.NewPCG(seed, 200+clientID))}
		all.Go(func() {
			defer end()
			for ; a.w.isRunning(); c.sleep(minPause, maxPause) {
				if at, ok := a.w.randomProcess(c.rand); ok {
					do(at.node)
				}
			}
		})
	}
	for clientID := range uint64(2) {
		writer := a.recorder.NewWriter(rand.New(rand.NewPCG(seed, 300+clientID)))
		every(clientID, 20, 200, writer.DoRandom, writer.Leave)
	}
	every(2, 100, 900, func(n *cluster.Node) { _ = a.recorder.ObserveArchive(n, a.permittedLoss) }, func() {})
	every(3, 1000, 5000, a.acceptLoss, func() {})
}

// acceptLoss tells node n to give up on archive gaps that no peer can backfill. It does so only for gaps that contain
// an entry that injected faults have destroyed on every node.
func (a *archiveWorkload) acceptLoss(n *cluster.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	for _, gap := range n.Archive().Report().Unfillable {
		entries := archival.Ranges{gap}
		if len(entries.Within(a.permittedLoss())) > 0 && n.Archive().AcceptLoss(ctx, entries) == nil {
			a.w.rec.annotate("the loss of %v is accepted on %s", entries, n.Name())
		}
	}
}

// hasEnoughActivity reports whether the writers have completed at least one action of every kind.
func (a *archiveWorkload) hasEnoughActivity() bool {
	acts := a.recorder.Ledger().Ops
	return !slices.ContainsFunc(ledger.Kinds(), func(k ledger.Kind) bool {
		return !slices.ContainsFunc(acts, func(a ledger.Op) bool { return a.Kind == k && a.Outcome == ledger.Done })
	})
}

// entriesArchivedOnlyOnHosts returns the log entries that only the selected hosts have archived. It ignores copies on
// unselected hosts that are being removed from the cluster.
func (a *archiveWorkload) entriesArchivedOnlyOnHosts(selected func(*hostNode) bool) (only archival.Ranges) {
	var others []archival.Range
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	for _, h := range a.w.hosts {
		for _, r := range h.ArchiveFile.AvailableRanges() {
			if selected(h) {
				only = only.With(r)
			} else if !h.removed {
				others = append(others, r)
			}
		}
	}
	return only.Without(others...)
}

// permittedLoss returns the log entries that may be missing without violating an invariant, because their last copy
// was destroyed or is on a removed host.
func (a *archiveWorkload) permittedLoss() archival.Ranges {
	lost := a.entriesArchivedOnlyOnHosts(func(h *hostNode) bool { return h.removed })
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.destroyed {
		lost = lost.With(r)
	}
	return lost
}

// destroyArchives calls destroy for each host, and records the entries whose last copy is lost as a result.
func (a *archiveWorkload) destroyArchives(destroy func(*hostNode), hosts ...*hostNode) {
	only := a.entriesArchivedOnlyOnHosts(func(h *hostNode) bool { return slices.Contains(hosts, h) })
	a.mu.Lock()
	for _, r := range only {
		a.destroyed = a.destroyed.With(r)
	}
	a.mu.Unlock()
	if len(only) > 0 {
		a.w.rec.annotate("the last copy of %v is destroyed", only)
	}
	for _, h := range hosts {
		destroy(h)
	}
}

// awaitComplete waits until the hosts' archives are complete and reads them. It returns a violation for each archive
// that remains incomplete or reports an unexplained loss.
func (a *archiveWorkload) awaitComplete(hosts []*hostNode) (violations []string) {
	end := time.Now().Add(backfillTimeout)
	for _, h := range hosts {
		var err error
		a.w.await(max(time.Until(end), time.Second), func() bool {
			a.acceptLoss(h.Node.Node)
			err = a.recorder.ObserveArchive(h.Node.Node, a.permittedLoss)
			return err == nil
		})
		r := h.Archive().Report()
		// A node keeps waiting to backfill a gap until every member has answered that it lacks the entries. A member
		// that was never started never answers, so such a gap stays open.
		waits := len(r.Gaps) > 0 && len(r.Gaps.Without(a.permittedLoss()...)) == 0 && len(a.w.c.Nodes) > len(a.w.allHosts())
		if err != nil && !waits {
			violations = append(violations, fmt.Sprintf("the archive of %s is not complete %v after all faults ended: %v; %+v", h.Name, backfillTimeout, err, r))
		}
		if len(r.Lost) > 0 && len(a.permittedLoss()) == 0 {
			violations = append(violations, fmt.Sprintf("the archive of %s calls %v lost, and no fault has destroyed the last copy of an entry", h.Name, r.Lost))
		}
	}
	return violations
}

// offlineArchiveFault returns a fault that crashes a host and calls destroy on its archive before restarting the
// host.
func offlineArchiveFault(what string, destroy func(*archiveWorkload, *hostNode)) func(*testCluster, *rand.Rand, time.Duration) (string, func()) {
	return func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
		h := w.randomAvailableHost(r)
		desc, restart := w.crash(h)
		if desc == "" {
			return "", nil
		}
		return desc + ", and its archive " + what, func() {
			if !h.Running() {
				w.archives.destroyArchives(func(h *hostNode) { destroy(w.archives, h) }, h)
			}
			restart()
		}
	}
}

func (*archiveWorkload) delete(h *hostNode) { h.ArchiveFile.Delete() }
func (*archiveWorkload) damage(h *hostNode) { h.ArchiveFile.Damage() }

// restoreBackup replaces the host's archive with its latest backup.
func (a *archiveWorkload) restoreBackup(h *hostNode) { h.ArchiveFile.Restore(a.backups[h]) }

// backUpAll backs up the archives of all available hosts.
func (a *archiveWorkload) backUpAll() {
	for _, h := range a.w.availableHosts() {
		if c, err := h.ArchiveFile.Copy(); err == nil {
			a.backups[h] = c
		}
	}
}

func damageArchive(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomAvailableHost(r)
	if h == nil {
		return "", nil
	}
	w.archives.destroyArchives(w.archives.damage, h)
	return "the archive of " + h.Name + " is damaged", nil
}

// deleteAllArchives crashes all available hosts and deletes their archives. Archived messages then survive only on
// hosts that were unavailable at the time.
func deleteAllArchives(w *testCluster, r *rand.Rand, duration time.Duration) (string, func()) {
	hosts := w.availableHosts()
	desc, restart := crashAll(w, r, duration)
	w.archives.destroyArchives(w.archives.delete, hosts...)
	return desc + ", and the archives of " + formatHostNames(hosts) + " are deleted", restart
}

// oneOrAllAvailableHosts randomly returns either a single available host or all available hosts.
func oneOrAllAvailableHosts(w *testCluster, r *rand.Rand) []*hostNode {
	if h := w.randomAvailableHost(r); h != nil && r.IntN(3) > 0 {
		return []*hostNode{h}
	}
	return w.availableHosts()
}

func failArchiveWrites(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	hosts := oneOrAllAvailableHosts(w, r)
	set := func(err error) {
		for _, h := range hosts {
			h.ArchiveFile.FailWrites(err)
		}
	}
	set(syscall.ENOSPC)
	return "writes to the archives of " + formatHostNames(hosts) + " fail", func() { set(nil) }
}

func slowDownArchiveWrites(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	hosts, write := oneOrAllAvailableHosts(w, r), time.Duration(100+r.IntN(2000))*time.Millisecond
	set := func(d time.Duration) {
		for _, h := range hosts {
			h.ArchiveFile.SetWriteLatency(d)
		}
	}
	set(write)
	return fmt.Sprintf("writes to the archives of %s take %v", formatHostNames(hosts), write), func() { set(0) }
}
