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
	fillPause    = 250 * time.Millisecond // after a round that has left a gap, at first
	maxFillPause = 5 * time.Second
	pageTime     = 10 * time.Second // for one page from another node
)

// Others connects an archiver with the rest of its node, and with the other nodes.
type Others struct {
	View   *view.View
	Timing *timing.Timing
	Peers  *peer.Peers
	Read   func(context.Context) error // see cluster.Node.Read

	Log       raft.LogStore
	Snapshots raft.SnapshotStore
}

// report describes the archive of another member. That of a member that did not answer is zero.
type report struct {
	node id.Node
	peer.Archive
}

// knowsAsMuchAs reports whether the member has no gap that an archive does not have. Otherwise it may have rows that were erased.
func (r report) knowsAsMuchAs(own peer.Archive) bool {
	return r.Kept && len(r.Gaps.Without(own.Gaps...)) == 0
}

// ask returns the reports of the other members, in a random order.
func (o Others) ask(ctx context.Context, self id.Node) []report {
	ctx, cancel := o.Timing.Within(ctx, base.AskTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(o.View.Nodes(), func(n id.Node) bool { return n == self || o.View.IsRemoved(n) })
	all := make([]report, len(nodes))
	for i, r := range o.Peers.Reports(ctx, nodes) {
		all[i].node = nodes[i]
		if r != nil {
			all[i].Archive = r.Archive
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// filler closes the gaps and holes of an archive. One goroutine uses it.
type filler struct {
	*Others
	a       *Archiver
	builds  int                         // when the round began
	taken   map[id.Node]archival.Ranges // entries whose remains were copied from a member that had sought them in vain
	saved   archival.Ranges             // entries whose remains were taken from the state
	checked id.Event                    // the version up to which this pass has compared
}

func (a *Archiver) newFiller() *filler {
	return &filler{Others: a.others.Load(), a: a, builds: a.build(), taken: map[id.Node]archival.Ranges{}}
}

// begin begins a round. Damage since the last one may have taken what was copied.
func (f *filler) begin() {
	if builds := f.a.build(); builds != f.builds {
		f.builds = builds
		clear(f.taken)
		f.saved = nil
	}
}

// Fill closes gaps and holes, checks the archive and compares it with the other nodes, until ctx ends.
func (a *Archiver) Fill(ctx context.Context, others Others) {
	if a.store == nil {
		return
	}
	a.others.Store(&others)
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() { a.scrubAfterCopies(ctx) })
	beside.Go(func() { a.checkRegularly(ctx) })
	beside.Go(func() { a.newFiller().surveyForSnapshots(ctx) })
	beside.Go(func() { a.newFiller().compareRegularly(ctx) })
	beside.Go(func() { a.newFiller().refillLost(ctx) })
	for ctx.Err() == nil {
		if r := a.Report(); r.Kept && !r.Complete() {
			a.newFiller().fillAll(ctx)
		}
		select {
		case <-ctx.Done():
		case <-a.gap:
		}
	}
}

// scrubAfterCopies scrubs the archive after a copy, until ctx ends. The node's rounds may be past an erasure that arrives only now. It
// also scrubs once after the start, because the last process may not have done so.
func (a *Archiver) scrubAfterCopies(ctx context.Context) {
	for again := a.env.Ready.Done(); ; again = nil {
		select {
		case <-ctx.Done():
			return
		case <-again:
		case <-a.copied:
		}
		for err := a.Scrub(ctx); err != nil && !errors.Is(err, archival.ErrSetAside) && ctx.Err() == nil; err = a.Scrub(ctx) {
			base.Pause(ctx, compareEvery)
		}
	}
}

// surveyForSnapshots asks the other members while a snapshot waits, until ctx ends. The next round or comparison
// may be minutes away.
func (f *filler) surveyForSnapshots(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.a.doubt:
		}
		f.begin()
		f.survey(ctx)
		base.Pause(ctx, idleWork)
	}
}

// fillAll returns when there is no gap or hole, or ctx ends.
func (f *filler) fillAll(ctx context.Context) {
	var logged base.Trouble
	began, log := time.Now(), f.a.env.Log
	log.Info("filling the archive")
	for pause := fillPause; ctx.Err() == nil; pause = min(pause+fillPause/4, maxFillPause) {
		if f.builds != f.a.build() {
			pause = fillPause
		}
		f.begin()
		err := f.round(ctx)
		waits := ""
		if err != nil {
			waits = err.Error()
		}
		f.update(func(s *search) { s.waits = waits })
		if f.a.Report().Complete() {
			log.Info("the archive is complete", "took", time.Since(began).Round(time.Millisecond))
			return
		}
		if err != nil && ctx.Err() == nil && time.Since(began) > pageTime && logged.Begins(f.a.env.Clock.Boot(), false) {
			log.Warn("the archive cannot be filled yet", "reason", err)
		}
		base.Pause(ctx, fillPause) // a full queue makes a new gap with each entry
		select {
		case <-ctx.Done():
		case <-f.a.gap:
		case <-time.After(pause - fillPause):
		}
	}
}

// round takes what the archive lacks from the nodes that have it, or else from the log. Of the rest it gathers
// what remains in the other archives and in the state.
func (f *filler) round(ctx context.Context) error {
	reports := f.survey(ctx)
	if f.a.Report().Trouble != "" { // a replay would be in vain, and is expensive
		return errUnwritten
	}
	if err := f.a.add(ctx, f.builds, func() error { return nil }); err != nil { // waits for a repair
		return err
	}
	var failed error
	for _, r := range reports {
		if _, err := f.copyEntries(ctx, r, f.a.Report().Lacks().Within(r.Has())); err != nil {
			failed = err
		}
	}
	if err := cmp.Or(f.searchLog(ctx), failed); err != nil {
		return err
	}
	if err := f.takeRemains(ctx, reports); err != nil {
		return err
	}
	waits := f.findUnfillable(ctx)
	return cmp.Or(f.followHoles(ctx, reports), waits)
}

// searchLog takes what the log has of the entries that this node has not sought yet.
func (f *filler) searchLog(ctx context.Context) error {
	own := f.a.Report()
	unsought := own.Lacks().Without(own.Sought...).Within(archival.Ranges{{Through: f.View.Applied()}})
	for _, gap := range unsought {
		if err := f.replay(ctx, gap); err != nil {
			return fmt.Errorf("replay the log: %w", err)
		}
	}
	return nil
}

// survey asks the other members, and records what they have.
func (f *filler) survey(ctx context.Context) []report {
	reports := f.ask(ctx, f.a.env.Self)
	f.update(func(s *search) {
		s.elsewhere = nil
		for _, r := range reports {
			s.elsewhere = s.elsewhere.Union(upTo(r.Coverage, min(r.Through, r.Stored)).Has())
			s.unfillable = s.unfillable.Without(r.Has()...)
		}
	})
	return reports
}

func (f *filler) update(change func(*search)) {
	f.a.mu.Lock()
	defer f.a.mu.Unlock()
	if f.builds == f.a.builds {
		change(&f.a.search)
		f.a.notifyLocked()
	}
}

func (f *filler) name(node id.Node) string {
	if m, known := f.View.Member(node); known {
		return m.Name
	}
	return string(node)
}

// store writes a batch, with which the archive has some entries.
func (f *filler) store(ctx context.Context, b archival.Batch, has archival.Ranges) error {
	defer f.a.copied.Poke()
	return f.a.add(ctx, f.builds, func() error {
		return f.a.write(b, 0, func(c *archival.Coverage) { *c = c.Filled(has...) })
	})
}

// replay takes as much of a gap from this node's log as that has.
func (f *filler) replay(ctx context.Context, gap archival.Range) error {
	var b archival.Batch
	cost := 0
	had, err := replica.Replay(ctx, f.Log, f.Snapshots, gap, func(c archival.Changes) (err error) {
		if c.Begins {
			err = f.a.add(ctx, f.builds, func() error { return f.a.writeLogs(c.Seed, ownVersion) })
		}
		b.Add(c.Batch)
		cost += c.Cost()
		if cost >= batchBytes && err == nil {
			err = f.store(ctx, b, nil)
			b, cost = archival.Batch{}, 0
		}
		return err
	})
	if err == nil {
		err = f.store(ctx, b, archival.Ranges{had})
	}
	if err == nil {
		f.update(func(s *search) { s.sought = s.sought.With(gap).Without(had) })
	}
	return err
}
