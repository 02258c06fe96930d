package archiver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

const (
	fillPause    = 250 * time.Millisecond // initial pause after a round that leaves a gap
	maxFillPause = 5 * time.Second
	pageTimeout  = 10 * time.Second // time limit for fetching one page from a peer
)

// Others holds the parts of the node that an archiver needs to reach its peers and to read the raft log.
type Others struct {
	View   *view.View
	Timing *timing.Timing
	Peers  *peer.Peers
	Read   func(context.Context) error // see cluster.Node.Read

	Log       raft.LogStore
	Snapshots raft.SnapshotStore
}

// peerReport is the archive status of another member. The embedded status is zero if the member did not respond.
type peerReport struct {
	node id.Node
	peer.Archive
}

// hasNoExtraGaps reports whether the peer has an archive, and each of the peer's gaps is also a gap in the local
// archive. Copying from a peer with an extra gap is unsafe, because the peer may have missed an erasure and still
// hold the erased rows.
func (r peerReport) hasNoExtraGaps(own peer.Archive) bool {
	return r.Kept && len(r.Gaps.Without(own.Gaps...)) == 0
}

// fetchPeerReports returns the archive status of the other members, in random order.
func (o Others) fetchPeerReports(ctx context.Context, self id.Node) []peerReport {
	ctx, cancel := o.Timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(o.View.Nodes(), func(n id.Node) bool { return n == self || o.View.IsRemoved(n) })
	all := make([]peerReport, len(nodes))
	for i, r := range o.Peers.Reports(ctx, nodes) {
		all[i].node = nodes[i]
		if r != nil {
			all[i].Archive = r.Archive
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// backfiller fills the gaps and holes of an archive. It is not safe for concurrent use.
type backfiller struct {
	*Others
	a                 *Archiver
	repairGen         int                         // Archiver.repairGen at the start of the round
	salvagedFromPeer  map[id.Node]archival.Ranges // per peer, the incomplete entries whose surviving rows have already been copied from that peer
	salvagedFromState archival.Ranges             // entries whose surviving messages were copied from the state machine
	comparedThrough   id.Event                    // the last version compared with the peers in the current pass
	coveredAtCompare  id.Index                    // the end of this archive's coverage at the last comparison
}

func (a *Archiver) newBackfiller() *backfiller {
	return &backfiller{Others: a.others.Load(), a: a, repairGen: a.repairGeneration(), salvagedFromPeer: map[id.Node]archival.Ranges{}}
}

// beginRound starts a backfill round. If the store was damaged since the last round, it forgets what was salvaged,
// because the damage may have destroyed those rows.
func (f *backfiller) beginRound() {
	if generation := f.a.repairGeneration(); generation != f.repairGen {
		f.repairGen = generation
		clear(f.salvagedFromPeer)
		f.salvagedFromState = nil
	}
}

// RunBackfill fills gaps and holes, checks the archive for damage, and compares it with the other nodes, until ctx is
// done.
func (a *Archiver) RunBackfill(ctx context.Context, others Others) {
	if a.store == nil {
		return
	}
	a.others.Store(&others)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { a.scrubAfterBackfill(ctx) })
	wg.Go(func() { a.checkLoop(ctx) })
	wg.Go(func() { a.newBackfiller().pollPeersForSnapshots(ctx) })
	wg.Go(func() { a.newBackfiller().compareLoop(ctx) })
	wg.Go(func() { a.newBackfiller().recoverLostLoop(ctx) })
	for ctx.Err() == nil {
		if r := a.Report(); r.Kept && !r.Complete() {
			a.newBackfiller().backfillUntilComplete(ctx)
		}
		select {
		case <-ctx.Done():
		case <-a.gapOpened:
		}
	}
}

// scrubAfterBackfill removes erased bytes from the archive's files after each backfill, until ctx is done. The node's
// regular scrubbing is not enough, because it may have handled an erasure's log entry before the erasure was
// backfilled. scrubAfterBackfill also scrubs once at startup, in case the previous process exited before scrubbing.
func (a *Archiver) scrubAfterBackfill(ctx context.Context) {
	for ready := a.env.Ready.Done(); ; ready = nil {
		select {
		case <-ctx.Done():
			return
		case <-ready:
		case <-a.copied:
		}
		for err := a.Scrub(ctx); err != nil && !errors.Is(err, archival.ErrSetAside) && ctx.Err() == nil; err = a.Scrub(ctx) {
			base.Sleep(ctx, compareInterval)
		}
	}
}

// pollPeersForSnapshots polls the other members whenever a snapshot is waiting for their coverage, until ctx is done.
// Otherwise the snapshot could wait minutes for the next backfill round or comparison.
func (f *backfiller) pollPeersForSnapshots(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.a.snapshotWaiting:
		}
		f.beginRound()
		f.pollPeers(ctx)
		base.Sleep(ctx, idleInterval)
	}
}

// backfillUntilComplete runs backfill rounds until no gap or hole remains or ctx is done.
func (f *backfiller) backfillUntilComplete(ctx context.Context) {
	var logged base.WarningLimiter
	began, log := time.Now(), f.a.env.Log
	log.Info("backfilling the archive")
	for pause := fillPause; ctx.Err() == nil; pause = min(pause+fillPause/4, maxFillPause) {
		if f.repairGen != f.a.repairGeneration() {
			pause = fillPause
		}
		f.beginRound()
		err := f.runRound(ctx)
		waitReason := ""
		if err != nil {
			waitReason = err.Error()
		}
		f.updateState(func(s *backfillState) { s.waitReason = waitReason })
		if f.a.Report().Complete() {
			log.Info("the archive is complete", "took", time.Since(began).Round(time.Millisecond))
			return
		}
		if err != nil && ctx.Err() == nil && time.Since(began) > pageTimeout && logged.ShouldWarn(f.a.env.Clock.Boot(), false) {
			log.Warn("the archive cannot be backfilled yet", "reason", err)
		}
		base.Sleep(ctx, fillPause) // always pause, because a full queue signals a new gap for every entry
		select {
		case <-ctx.Done():
		case <-f.a.gapOpened:
		case <-time.After(pause - fillPause):
		}
	}
}

// runRound copies missing entries from the peers that have them, and then from the local log. For entries that are
// still missing, it salvages the rows that survive in other archives and in the state machine.
func (f *backfiller) runRound(ctx context.Context) error {
	reports := f.pollPeers(ctx)
	if f.a.Report().Trouble != "" { // skip the expensive log replay, whose result could not be stored
		return errNotWritable
	}
	if err := f.a.modifyIfUndamaged(ctx, f.repairGen, func() error { return nil }); err != nil { // waits for any pending repair
		return err
	}
	var failed error
	for _, r := range reports {
		if _, err := f.copyEntries(ctx, r, f.a.Report().Lacks().Within(r.Has())); err != nil {
			failed = err
		}
	}
	if err := cmp.Or(f.backfillFromLog(ctx), failed); err != nil {
		return err
	}
	if err := f.salvageFromPeers(ctx, reports); err != nil {
		return err
	}
	waitReason := f.findUnfillable(ctx)
	return cmp.Or(f.convertGapsToHoles(ctx, reports), waitReason)
}

// backfillFromLog replays the missing entries from this node's log, skipping ranges that it has already searched.
func (f *backfiller) backfillFromLog(ctx context.Context) error {
	own := f.a.Report()
	unsearched := own.Lacks().Without(own.Sought...).Within(archival.Ranges{{Through: f.View.Applied()}})
	for _, gap := range unsearched {
		if err := f.replayGap(ctx, gap); err != nil {
			return fmt.Errorf("replay the log: %w", err)
		}
	}
	return nil
}

// pollPeers fetches the archive status of the other members, and records which entries they have stored.
func (f *backfiller) pollPeers(ctx context.Context) []peerReport {
	reports := f.fetchPeerReports(ctx, f.a.env.Self)
	f.updateState(func(s *backfillState) {
		s.onOtherNodes = nil
		for _, r := range reports {
			s.onOtherNodes = s.onOtherNodes.Union(truncateCoverage(r.Coverage, min(r.Through, r.Stored)).Has())
			s.unfillable = s.unfillable.Without(r.Has()...)
		}
	})
	return reports
}

func (f *backfiller) updateState(change func(*backfillState)) {
	f.a.mu.Lock()
	defer f.a.mu.Unlock()
	if f.repairGen == f.a.repairGen {
		change(&f.a.backfill)
		f.a.notifyLocked()
	}
}

func (f *backfiller) nodeName(node id.Node) string {
	if m, known := f.View.Member(node); known {
		return m.Name
	}
	return string(node)
}

// storeBatch writes b and marks the given entries as covered.
func (f *backfiller) storeBatch(ctx context.Context, b archival.Batch, covered archival.Ranges) error {
	defer f.a.copied.Notify()
	return f.a.modifyIfUndamaged(ctx, f.repairGen, func() error {
		return f.a.writeBatch(b, 0, func(c *archival.Coverage) { *c = c.Backfilled(covered...) })
	})
}

// replayGap fills as much of gap as possible by replaying this node's log.
func (f *backfiller) replayGap(ctx context.Context, gap archival.Range) error {
	var b archival.Batch
	cost := 0
	replayed, err := replica.Replay(ctx, f.Log, f.Snapshots, gap, func(c archival.Changes) (err error) {
		if c.Begins {
			err = f.a.modifyIfUndamaged(ctx, f.repairGen, func() error { return f.a.writeHistory(c.Seed, initialRowVersion) })
		}
		b.Add(c.Batch)
		cost += c.Cost()
		if cost >= batchBytes && err == nil {
			err = f.storeBatch(ctx, b, nil)
			b, cost = archival.Batch{}, 0
		}
		return err
	})
	if err == nil {
		err = f.storeBatch(ctx, b, archival.Ranges{replayed})
	}
	if err == nil {
		f.updateState(func(s *backfillState) { s.notInLog = s.notInLog.With(gap).Without(replayed) })
	}
	return err
}
