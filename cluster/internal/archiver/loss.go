package archiver

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"moniker/cluster/internal/base"
	"moniker/fsm/archival"
)

// takeRemains copies what the other members have left of the entries that none has whole. A loss that one of them has
// accepted holds for this node too.
func (f *filler) takeRemains(ctx context.Context, reports []report) error {
	lacked := f.a.Report().Sought
	for _, r := range reports {
		lacked = lacked.Without(r.Has()...)
	}
	for _, r := range reports {
		if err := f.follow(ctx, r, lacked.Within(r.Accepted())); err != nil {
			return err
		}
		lacked = lacked.Within(f.a.Report().Lacks())
		remains := lacked.Within(r.Sought).Without(f.taken[r.node]...)
		if _, err := f.copyEntries(ctx, r, remains); err != nil {
			return err
		}
		f.taken[r.node] = f.taken[r.node].Union(remains)
	}
	return nil
}

// takeFromState stores what the state has of the entries that no running member has, before newer messages push it out. An
// error, such as that of a full disk, holds nothing back, and the next round tries again.
func (f *filler) takeFromState(ctx context.Context, reports []report) {
	entries := f.a.Report().Sought
	for _, r := range reports {
		if r.Kept {
			entries = entries.Within(f.taken[r.node])
		}
	}
	if len(entries.Without(f.saved...)) > 0 && f.a.add(ctx, f.builds, func() error { return f.a.writeState(ctx, entries) }) == nil {
		f.saved = entries
	}
}

// follow copies entries from another node, and then lacks of them what that node lacks.
func (f *filler) follow(ctx context.Context, from report, entries archival.Ranges) error {
	had, err := f.copyEntries(ctx, from, entries)
	if err != nil {
		return err
	}
	return f.inherit(ctx, had, entries)
}

// inherit takes over the holes and accepted losses of a source, in entries whose rows and erasures were copied from it.
func (f *filler) inherit(ctx context.Context, source archival.Coverage, entries archival.Ranges) error {
	if len(entries) == 0 {
		return nil
	}
	defer f.a.copied.Poke()
	return f.a.add(ctx, f.builds, func() error {
		entries = entries.Within(f.a.Report().Lacks()).Without(source.Gaps...)
		lost, holes := entries.Within(source.Lost), entries.Within(source.Holes)
		if len(lost) > 0 {
			if err := f.a.writeKnownErasures(lost[len(lost)-1].Through); err != nil {
				return err
			}
		}
		return f.a.write(archival.Batch{}, 0, func(c *archival.Coverage) {
			c.Gaps = c.Gaps.Without(lost...).Without(holes...)
			c.Holes = c.Holes.Without(lost...).Union(holes)
			c.Lost = c.Lost.Union(lost)
		})
	})
}

// findUnfillable records the entries that every member has sought in vain. It returns for whom the others wait.
func (f *filler) findUnfillable(ctx context.Context) error {
	own := f.a.Report()
	open := own.Sought.Without(own.Unfillable...)
	if len(open) == 0 && len(own.Sought.Without(f.saved...)) == 0 {
		return nil
	}
	asking, cancel := f.Timing.Within(ctx, base.ProgressTimeout)
	defer cancel()
	if err := f.Read(asking); err != nil { // so that this node knows all members
		return fmt.Errorf("no node that answers has what it lacks: %w", err)
	}
	reports := f.survey(ctx)
	f.takeFromState(ctx, reports)
	open = open.Within(f.a.Report().Lacks())
	var waits []string
	unfillable := open
	for _, r := range reports {
		unfillable = unfillable.Within(f.taken[r.node]).Without(r.Has()...)
		if !r.Kept && len(open.Without(f.taken[r.node]...)) > 0 {
			waits = append(waits, f.name(r.node))
		}
	}
	if len(unfillable) > 0 {
		f.update(func(s *search) { s.unfillable = s.unfillable.Union(unfillable) })
		f.a.env.Log.Error("no node has a part of the archive; fill it from a backup, or accept the loss: see moniker admin archive --help",
			"after", unfillable[0].After, "through", unfillable[len(unfillable)-1].Through)
	}
	slices.Sort(waits)
	if len(waits) > 0 {
		return fmt.Errorf("only %s may have what it lacks: start that node, or remove it if it is gone for good", strings.Join(waits, " or "))
	}
	return nil
}

// refillLost copies lost entries from a member that turns out to have them, as from a backup, until ctx ends.
func (f *filler) refillLost(ctx context.Context) {
	for ; ctx.Err() == nil; base.Pause(ctx, maxFillPause) {
		if len(f.a.Report().Accepted()) == 0 {
			continue
		}
		f.begin()
		for _, r := range f.survey(ctx) {
			if own := f.a.Report(); r.knowsAsMuchAs(own) {
				_, _ = f.copyEntries(ctx, r, own.Accepted().Within(r.Has())) // the next round tries again
			}
		}
	}
}

// MemberRemoved makes Fill ask the members soon, because a gap may have waited for that one. It does not block.
func (a *Archiver) MemberRemoved() { a.gap.Poke() }

// followHoles turns unfillable gaps into holes, where another member lacks only rows.
func (f *filler) followHoles(ctx context.Context, reports []report) error {
	for _, r := range reports {
		own := f.a.Report()
		if err := f.follow(ctx, r, own.Gaps.Within(own.Unfillable).Within(r.Holes.Without(r.Gaps...))); err != nil {
			return err
		}
	}
	return nil
}

// AcceptLoss marks entries of Report().Unfillable as lost, and the other nodes follow within seconds. It keeps what remains
// of them in the other archives and in the state. It returns archival.ErrIncomplete if a member may still have some of them.
func (a *Archiver) AcceptLoss(ctx context.Context, entries archival.Ranges) error {
	f := a.newFiller()
	if f.Others == nil {
		return archival.ErrIncomplete
	}
	reports := f.survey(ctx)
	own := a.Report()
	entries = entries.Within(own.Lacks())
	if len(entries.Without(own.Unfillable...)) > 0 {
		return archival.ErrIncomplete
	}
	for _, r := range reports { // again, because one may have read a backup since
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
	err := a.add(ctx, f.builds, func() error { return a.writeState(ctx, entries) })
	if err == nil {
		err = f.inherit(ctx, archival.Coverage{Lost: entries}, entries)
	}
	if err == nil {
		a.env.Log.Warn("an operator has accepted the loss of a part of the archive", "after", entries[0].After, "through", last)
	}
	return err
}
