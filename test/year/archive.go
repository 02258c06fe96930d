package year

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/test/sim"
	"moniker/test/support/ledger"
	"moniker/test/support/ledger/scribe"
)

const (
	retentionWeeks   = 8 // a message expires before this many weeks are over
	expiryDelayWeeks = 2 // extra weeks allowed for erasing an expired message, because the nodes run for only a few minutes per week

	backfillTimeout = 2 * time.Minute // an archive must become complete within this time
)

// archiveChecker runs the archive workload and checks the nodes' archives against it.
type archiveChecker struct {
	y        *simulation
	recorder *scribe.Recorder
	writers  []*scribe.Writer
	seen     id.Index    // highest log index that any process has applied
	expiry   []ledger.Op // the expirations that the limits and retention permit or require
	copies   map[*sim.Node]sim.ArchiveCopy
	verdict  ledger.Verdict // result of the most recent weekly check
}

// newArchiveChecker sets the cluster's retention, and returns a checker with two writers.
func newArchiveChecker(y *simulation) *archiveChecker {
	a := &archiveChecker{y: y}
	a.recorder = scribe.NewRecorder(a.maxAppliedIndex)
	for i := range uint64(2) {
		a.writers = append(a.writers, a.recorder.NewWriter(rand.New(rand.NewPCG(y.rand.Uint64(), i))))
	}
	y.must(y.randomServingNode().Do(fsm.SetSetting{Name: setting.RetentionAge, Value: int64((retentionWeeks*weekTime - weekTime/2) / time.Microsecond)}))
	y.must(y.randomServingNode().Do(fsm.SetSetting{Name: setting.EraseWithin, Value: int64(10 * id.Second)}))
	return a
}

// isArchiveWorkloadEvent reports whether e concerns the simulated users of package scribe. Only the archive checks
// track those users.
func isArchiveWorkloadEvent(e turn.Event) bool {
	return scribe.IsWriterName(string(e.Identity) + e.Key + e.Place)
}

// userNicknames returns the nicknames in s, excluding those of package scribe's writers.
func userNicknames(s *fsm.State) []lease.Status {
	return slices.DeleteFunc(s.Lease().Nicks(), func(n lease.Status) bool { return scribe.IsWriterName(n.Nick.Key) })
}

func (a *archiveChecker) maxAppliedIndex() id.Index {
	for _, n := range a.y.c.Nodes {
		a.seen = max(a.seen, appliedIndex(n))
	}
	return a.seen
}

// doRandomOp makes a writer perform a random operation, or reads a node's archive.
func (a *archiveChecker) doRandomOp() {
	switch n, k := a.y.randomServingNode(), a.y.rand.IntN(8); {
	case n == nil:
	case k == 0:
		_ = a.observeArchive(n) // the archive may have a gap
	default:
		a.writers[k%len(a.writers)].DoRandom(n.Node)
	}
}

func (a *archiveChecker) observeArchive(n *sim.Node) error {
	return a.recorder.ObserveArchive(n.Node, func() archival.Ranges { return nil })
}

// allowExpiry tells the checker that messages older than the retention period, as of the given week, may be missing
// from the archives.
func (a *archiveChecker) allowExpiry(week int) {
	a.expiry = append(a.expiry, ledger.Op{
		Span: ledger.Span{From: int64(a.maxAppliedIndex()), To: ledger.Never}, Kind: ledger.Expire, Through: int64(a.y.weekEndIndex[week-retentionWeeks]),
	})
}

// awaitComplete waits until every archive is complete, and reads it. It returns a violation for each archive that
// stays incomplete.
func (a *archiveChecker) awaitComplete() (violations []string) {
	end := time.Now().Add(backfillTimeout)
	for _, n := range a.y.c.Nodes {
		err := a.observeArchive(n)
		for ; err != nil && time.Now().Before(end); err = a.observeArchive(n) {
			time.Sleep(100 * time.Millisecond) // virtual time
		}
		if r := n.Archive().Report(); err != nil || len(r.Lost) > 0 {
			violations = append(violations, fmt.Sprintf("%s: the archive of %s is not complete after %v: %v; %+v", ledger.Kept, n.Name, backfillTimeout, err, r))
		}
	}
	return violations
}

// check returns this week's violations of the archive invariants, including archives that exceed their retention.
func (a *archiveChecker) check() (violations []string) {
	expired := a.y.weekEndIndex[a.y.week-retentionWeeks-expiryDelayWeeks]
	a.expiry = append(a.expiry, ledger.Op{Span: scribe.SingleIndexSpan(appliedIndex(a.y.c.Nodes[0])), Kind: ledger.Expire, Outcome: ledger.Done, Through: int64(expired)})
	violations = a.awaitComplete()
	l := a.recorder.Ledger(slices.Concat(a.expiry, postOps(a.y.posts))...)
	a.verdict = l.Check()
	for _, invariant := range []string{ledger.Kept, ledger.Erased} {
		for _, b := range a.verdict.Violations[invariant] {
			violations = append(violations, invariant+": "+b)
		}
	}
	a.recorder.UpdateLedger(func(l *ledger.Ledger) { l.Looks = nil }) // drop checked observations, so that later weeks do not get slower
	maxRecords := 2 * retentionWeeks                                  // allowance for the erasures written by retention
	for _, op := range l.Ops {
		if op.To > int64(expired) {
			maxRecords++
		}
	}
	a.copies = map[*sim.Node]sim.ArchiveCopy{}
	for _, n := range a.y.c.Nodes {
		c, err := n.ArchiveFile.Copy()
		a.copies[n] = c
		if err != nil || c.Batch.Len() > maxRecords {
			violations = append(violations, fmt.Sprintf("the archive of %s has %d rows and erasures, and its retention allows %d: %v", n.Name, c.Batch.Len(), maxRecords, err))
		}
	}
	return violations
}

// postOps converts the users' post attempts to ledger operations. All attempts to post the same text become one
// operation.
func postOps(lines []*postAttempt) (ops []ledger.Op) {
	at := map[string]int{}
	for _, l := range lines {
		if _, known := at[l.text]; !known {
			at[l.text] = len(ops)
			ops = append(ops, ledger.Op{Kind: ledger.Post, Who: string(l.who), Place: l.place, Text: l.text, Outcome: ledger.Refused})
		}
		switch op := &ops[at[l.text]]; {
		case l.accepted():
			op.Span, op.Outcome = scribe.SingleIndexSpan(l.answer.Event.Index), ledger.Done
		case !l.hadNoEffect() && op.Outcome == ledger.Refused:
			op.To, op.Outcome = ledger.Never, ledger.Unknown
		}
	}
	return ops
}

// beginEpoch rewinds the checker for a new cluster that continues from the given log index. It discards everything
// recorded after that index.
func (a *archiveChecker) beginEpoch(last id.Index) {
	a.recorder.UpdateLedger(func(l *ledger.Ledger) { l.DropAfter(int64(last)) })
	a.expiry = slices.DeleteFunc(a.expiry, func(op ledger.Op) bool { return op.Outcome == ledger.Done && op.To > int64(last) })
	a.copies = nil
}

// waitForExpiry lets the nodes run long enough for a retention pass, which happens once a minute.
func waitForExpiry(y *simulation) {
	y.awaitArchives()
	time.Sleep(70 * time.Second) // virtual time
}

// archiveFaultEvent returns a calendar event that injects a fault into one node's archive. The event first waits
// until all archives are complete, so that the other nodes have a copy of everything that the fault destroys.
func archiveFaultEvent(injectFault func(*simulation, *sim.Node)) func(*simulation) {
	return func(y *simulation) {
		y.awaitArchives()
		injectFault(y, y.randomServingNode())
	}
}

func deleteArchive(y *simulation, n *sim.Node) {
	y.stop(n, false)
	n.ArchiveFile.Delete()
	y.start(n)
}

func damageArchive(_ *simulation, n *sim.Node) { n.ArchiveFile.Damage() }

// rollBackArchive replaces a node's archive with last week's copy. A node that has joined since then gets an empty
// archive.
func rollBackArchive(y *simulation, n *sim.Node) {
	y.stop(n, false)
	n.ArchiveFile.Restore(y.archives.copies[n])
	y.start(n)
}

func failArchiveWrites(y *simulation, n *sim.Node) {
	n.ArchiveFile.FailWrites(syscall.ENOSPC)
	y.runTraffic(y.actionsPerWeek / 2)
	n.ArchiveFile.FailWrites(nil)
	n.ArchiveFile.SetWriteLatency(time.Second)
	y.runTraffic(y.actionsPerWeek / 4)
	n.ArchiveFile.SetWriteLatency(0)
}
