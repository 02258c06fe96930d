package archiver

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"moniker/cluster/internal/base"
	"moniker/fsm/archival"
)

// salvageFromPeers handles log entries that no member has archived completely. It copies whatever rows of those
// entries the peers still have. If a peer has marked such entries as permanently lost, this node marks them as lost
// too.
func (f *backfiller) salvageFromPeers(ctx context.Context, reports []peerReport) error {
	missing := f.a.Report().Sought
	for _, r := range reports {
		missing = missing.Without(r.Has()...)
	}
	for _, r := range reports {
		if err := f.mirrorPeerEntries(ctx, r, missing.Within(r.Accepted())); err != nil {
			return err
		}
		missing = missing.Within(f.a.Report().Lacks())
		partial := missing.Within(r.Sought).Without(f.salvagedFromPeer[r.node]...)
		if _, err := f.copyEntries(ctx, r, partial); err != nil {
			return err
		}
		f.salvagedFromPeer[r.node] = f.salvagedFromPeer[r.node].Union(partial)
	}
	return nil
}

// salvageFromState handles log entries that are missing from the archives of all running members. It archives their
// messages from the in-memory history before newer messages evict them. It ignores errors such as a full disk,
// because the next round retries.
func (f *backfiller) salvageFromState(ctx context.Context, reports []peerReport) {
	entries := f.a.Report().Sought
	for _, r := range reports {
		if r.Kept {
			entries = entries.Within(f.salvagedFromPeer[r.node])
		}
	}
	if len(entries.Without(f.salvagedFromState...)) > 0 &&
		f.a.modifyIfUndamaged(ctx, f.repairGen, func() error { return f.a.writeMessagesFromState(ctx, entries) }) == nil {
		f.salvagedFromState = entries
	}
}

// mirrorPeerEntries copies the given entries from a peer, and then adopts the peer's holes and accepted losses for
// them.
func (f *backfiller) mirrorPeerEntries(ctx context.Context, from peerReport, entries archival.Ranges) error {
	peerCoverage, err := f.copyEntries(ctx, from, entries)
	if err != nil {
		return err
	}
	return f.adoptHolesAndLosses(ctx, peerCoverage, entries)
}

// adoptHolesAndLosses updates the local coverage after the given entries were copied from a peer or a backup, whose
// coverage is source. Entries that source marks as holes or as permanently lost get the same marks locally. The
// caller must already have copied the entries' rows and erasures.
func (f *backfiller) adoptHolesAndLosses(ctx context.Context, source archival.Coverage, entries archival.Ranges) error {
	if len(entries) == 0 {
		return nil
	}
	defer f.a.copied.Notify()
	return f.a.modifyIfUndamaged(ctx, f.repairGen, func() error {
		entries = entries.Within(f.a.Report().Lacks()).Without(source.Gaps...)
		lost, holes := entries.Within(source.Lost), entries.Within(source.Holes)
		if len(lost) > 0 {
			if err := f.a.writeKnownErasures(lost[len(lost)-1].Through); err != nil {
				return err
			}
		}
		return f.a.writeBatch(archival.Batch{}, 0, func(c *archival.Coverage) {
			c.Gaps = c.Gaps.Without(lost...).Without(holes...)
			c.Holes = c.Holes.Without(lost...).Union(holes)
			c.Lost = c.Lost.Union(lost)
		})
	})
}

// findUnfillable marks as unfillable the entries that no member could find. If an unreachable member may still have
// some entries, it returns an error that names the member.
func (f *backfiller) findUnfillable(ctx context.Context) error {
	own := f.a.Report()
	undecided := own.Sought.Without(own.Unfillable...)
	if len(undecided) == 0 && len(own.Sought.Without(f.salvagedFromState...)) == 0 {
		return nil
	}
	readCtx, cancel := f.Timing.WithTimeout(ctx, base.ProgressTimeout)
	defer cancel()
	if err := f.Read(readCtx); err != nil { // make sure that the member list is up to date
		return fmt.Errorf("no node that answers has what it lacks: %w", err)
	}
	reports := f.pollPeers(ctx)
	f.salvageFromState(ctx, reports)
	undecided = undecided.Within(f.a.Report().Lacks())
	var awaitedNodes []string
	unfillable := undecided
	for _, r := range reports {
		unfillable = unfillable.Within(f.salvagedFromPeer[r.node]).Without(r.Has()...)
		if !r.Kept && len(undecided.Without(f.salvagedFromPeer[r.node]...)) > 0 {
			awaitedNodes = append(awaitedNodes, f.nodeName(r.node))
		}
	}
	if len(unfillable) > 0 {
		f.updateState(func(s *backfillState) { s.unfillable = s.unfillable.Union(unfillable) })
		f.a.env.Log.Error("no node has a part of the archive; fill it from a backup, or accept the loss: see moniker admin archive --help",
			"after", unfillable[0].After, "through", unfillable[len(unfillable)-1].Through)
	}
	slices.Sort(awaitedNodes)
	if len(awaitedNodes) > 0 {
		return fmt.Errorf("only %s may have what it lacks: start that node, or remove it if it is permanently lost", strings.Join(awaitedNodes, " or "))
	}
	return nil
}

// recoverLostLoop backfills entries that an operator has marked as permanently lost, once another member has them
// again, for example from a backup. It runs until ctx is done.
func (f *backfiller) recoverLostLoop(ctx context.Context) {
	for ; ctx.Err() == nil; base.Sleep(ctx, maxFillPause) {
		if len(f.a.Report().Accepted()) == 0 {
			continue
		}
		f.beginRound()
		for _, r := range f.pollPeers(ctx) {
			if own := f.a.Report(); r.hasNoExtraGaps(own) {
				_, _ = f.copyEntries(ctx, r, own.Accepted().Within(r.Has())) // the next round tries again
			}
		}
	}
}

// MemberRemoved makes the backfiller poll the members soon, because it may have been waiting for the removed member
// to fill a gap. It does not block.
func (a *Archiver) MemberRemoved() { a.gapOpened.Notify() }

// convertGapsToHoles turns an unfillable gap (rows and erasures may be missing) into a hole (only rows are missing)
// if a peer has all the erasures of that range.
func (f *backfiller) convertGapsToHoles(ctx context.Context, reports []peerReport) error {
	for _, r := range reports {
		own := f.a.Report()
		if err := f.mirrorPeerEntries(ctx, r, own.Gaps.Within(own.Unfillable).Within(r.Holes.Without(r.Gaps...))); err != nil {
			return err
		}
	}
	return nil
}

// AcceptLoss marks the given entries, which must be in Report().Unfillable, as lost. The other nodes adopt the
// decision within seconds. It first salvages the rows that survive in other archives and in the state machine. It
// returns archival.ErrIncomplete if a member may still have some of the entries.
func (a *Archiver) AcceptLoss(ctx context.Context, entries archival.Ranges) error {
	f := a.newBackfiller()
	if f.Others == nil {
		return archival.ErrIncomplete
	}
	reports := f.pollPeers(ctx)
	own := a.Report()
	entries = entries.Within(own.Lacks())
	if len(entries.Without(own.Unfillable...)) > 0 {
		return archival.ErrIncomplete
	}
	for _, r := range reports { // copy again, because a peer may have imported a backup in the meantime
		if !r.Kept {
			continue
		}
		if _, err := f.copyEntries(ctx, r, entries); err != nil {
			return err
		}
	}
	entries = entries.Within(a.Report().Lacks())
	if len(entries) == 0 {
		return nil
	}
	last := entries[len(entries)-1].Through
	err := a.modifyIfUndamaged(ctx, f.repairGen, func() error { return a.writeMessagesFromState(ctx, entries) })
	if err == nil {
		err = f.adoptHolesAndLosses(ctx, archival.Coverage{Lost: entries}, entries)
	}
	if err == nil {
		a.env.Log.Warn("an operator has accepted the loss of a part of the archive", "after", entries[0].After, "through", last)
	}
	return err
}
