package archiver

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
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

// filler closes the gaps of an archive, and repairs it.
type filler struct {
	Others
	a       *Archiver
	builds  int      // when the round began
	checked id.Event // the version up to which this pass has compared
	logged  base.Trouble
	copied  base.Signal // rows or erasures have come from elsewhere
}

// Fill closes gaps and compares with the other nodes, until ctx ends.
func (a *Archiver) Fill(ctx context.Context, others Others) {
	f := &filler{Others: others, a: a, copied: base.NewSignal()}
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() { f.scrub(ctx) })
	beside.Go(func() { (&filler{Others: others, a: a}).surveyForSnapshots(ctx) })
	compare := time.NewTicker(compareEvery)
	defer compare.Stop()
	for a.store != nil && ctx.Err() == nil {
		if r := a.Report(); r.Kept && !r.Complete() {
			f.fillAll(ctx)
		}
		select {
		case <-ctx.Done():
		case <-a.gap:
		case <-compare.C:
			f.compare(ctx)
		}
	}
}

// scrub scrubs the archive after a copy, until ctx ends. The node's rounds may be past an erasure that arrives only now. It
// also scrubs once after the start, because the last process may not have done so.
func (f *filler) scrub(ctx context.Context) {
	for again := f.a.env.Ready.Done(); ; again = nil {
		select {
		case <-ctx.Done():
			return
		case <-again:
		case <-f.copied:
		}
		for f.a.Scrub(ctx) != nil && ctx.Err() == nil {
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
		f.builds = f.a.build()
		f.survey(ctx)
		base.Pause(ctx, idleWork)
	}
}

// fillAll returns when there is no gap, or ctx ends.
func (f *filler) fillAll(ctx context.Context) {
	began, log := time.Now(), f.a.env.Log
	log.Info("filling the archive; until then this node shows only the newest messages")
	for pause := fillPause; ctx.Err() == nil; pause = min(pause+fillPause/4, maxFillPause) {
		f.builds = f.a.build()
		err := f.round(ctx)
		if f.a.Report().Complete() {
			f.logged.Ends()
			log.Info("the archive is complete", "took", time.Since(began).Round(time.Millisecond))
			return
		}
		if err != nil && ctx.Err() == nil {
			f.update(func(s *search) { s.waits = err.Error() })
			if time.Since(began) > pageTime && f.logged.Begins(f.a.env.Clock.Boot(), false) {
				log.Warn("the archive cannot be filled yet", "reason", err)
			}
		}
		base.Pause(ctx, pause)
	}
}

// round takes the gaps from the nodes that have them, or else from the log. It gives up what no node has.
func (f *filler) round(ctx context.Context) error {
	reports, failed := f.survey(ctx), error(nil)
	if f.a.Report().Trouble != "" { // a replay would be in vain, and is expensive
		return errors.New("it cannot be written")
	}
	for _, r := range reports {
		for _, gap := range f.a.Report().Gaps.Within(r.Has()) {
			if err := f.copy(ctx, r.node, versionsOf(gap)); err != nil {
				failed = fmt.Errorf("copy from %s: %w", f.name(r.node), err)
				break
			}
		}
	}
	own := f.a.Report()
	applied := archival.Ranges{{Through: f.View.Applied()}}
	for _, gap := range own.Gaps.Without(own.Sought...).Within(applied) {
		if err := f.replay(ctx, gap); err != nil {
			return fmt.Errorf("replay the log: %w", err)
		}
	}
	if failed != nil || f.a.Report().Complete() {
		return failed
	}
	return f.giveUp(ctx)
}

// survey asks the other members, and records what they have.
func (f *filler) survey(ctx context.Context) []report {
	reports := f.ask(ctx, f.a.env.Self)
	f.update(func(s *search) {
		s.elsewhere = nil
		for _, r := range reports {
			for _, has := range upTo(r.Coverage, min(r.Through, r.Stored)).Has() {
				s.elsewhere = s.elsewhere.With(has)
			}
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

// copy stores the rows and erasures that another node has between two versions. Each page closes as much
// of the gaps as that node has, so a copy that is interrupted continues where it was.
func (f *filler) copy(ctx context.Context, node id.Node, v versions) error {
	has := archival.Ranges{{After: v.After.Index, Through: everything}} // what the node had during all pages
	for v.Through.After(v.After) {
		p, err := f.fetch(ctx, node, v)
		if err != nil {
			return err
		}
		v.After, has = p.Reached, has.Within(p.Has)
		through := p.Reached.Index
		if p.Reached != archival.End(through) {
			through--
		}
		if err := f.store(ctx, p.Batch, has.Without(archival.Range{After: through, Through: everything})); err != nil {
			return err
		}
	}
	return nil
}

// fetch returns a page of another node, once this node has applied all that is in it or missing from it.
func (f *filler) fetch(ctx context.Context, node id.Node, v versions) (p page, err error) {
	ctx, cancel := f.Timing.Within(ctx, pageTime)
	defer cancel()
	answer, err := f.Peers.Call(ctx, node, peer.MsgRows, peer.Encode(&v))
	if err == nil {
		err = peer.Decode(answer, &p)
	}
	if err == nil && !p.Reached.After(v.After) {
		err = errors.New("its page is empty")
	}
	if err == nil && f.a.machine.AwaitIndex(ctx, p.Newest) != nil {
		err = errors.New("this node has not applied the log as far")
	}
	return p, err
}

// store writes a batch, with which the archive has some entries.
func (f *filler) store(ctx context.Context, b archival.Batch, has archival.Ranges) error {
	defer f.copied.Poke()
	return f.a.add(ctx, f.builds, func() error {
		return f.a.write(b, 0, func(c *archival.Coverage) { c.Gaps, c.Lost = c.Gaps.Without(has...), c.Lost.Without(has...) })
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

// giveUp declares lost what every member has sought in vain. It returns for whom it waits otherwise.
func (f *filler) giveUp(ctx context.Context) error {
	asking, cancel := f.Timing.Within(ctx, base.ProgressTimeout)
	defer cancel()
	if err := f.Read(asking); err != nil { // so that this node knows all members
		return fmt.Errorf("no node that answers has what it lacks: %w", err)
	}
	own, reports := f.a.Report(), f.survey(ctx)
	lost, waits := own.Gaps.Within(own.Sought), []string(nil)
	for _, r := range reports {
		if unsure := own.Gaps.Without(r.Sought...).Without(r.Lost...).Without(r.Has()...); len(unsure) > 0 {
			waits = append(waits, f.name(r.node))
		}
		lost = lost.Without(lost.Without(r.Sought...).Without(r.Lost...)...)
	}
	for _, r := range reports { // a loss that was accepted once needs no member's word again
		for _, accepted := range own.Gaps.Within(own.Sought).Within(r.Lost) {
			lost = lost.With(accepted)
		}
	}
	for _, r := range reports {
		lost = lost.Without(r.Has()...)
	}
	for _, gap := range lost {
		if err := f.lose(ctx, gap, reports); err != nil {
			return err
		}
	}
	slices.Sort(waits)
	if len(waits) > 0 {
		return fmt.Errorf("only %s may have what it lacks: start that, or remove it to accept the loss", strings.Join(waits, " or "))
	}
	return nil
}

// lose closes a gap that no node has. It keeps what remains of it in the other archives, and in the state.
func (f *filler) lose(ctx context.Context, gap archival.Range, reports []report) error {
	for _, r := range reports {
		if !r.Kept {
			continue
		}
		if err := f.copy(ctx, r.node, versionsOf(gap)); err != nil {
			return fmt.Errorf("copy from %s: %w", f.name(r.node), err)
		}
	}
	var logs []archival.Log
	f.a.machine.View(func(s *fsm.State) { logs = s.Logs() })
	// A message may have changed in the gap. So it gets a version after all events of the gap, and its own.
	version := id.Event{Index: gap.Through, Sub: math.MaxUint32 / 2}
	return f.a.add(ctx, f.builds, func() error {
		err := f.a.writeLogs(logs, func(m id.Event) (id.Event, bool) {
			version.Sub++
			return version, m.Index <= gap.Through
		})
		if err == nil {
			err = f.a.write(archival.Batch{}, 0, func(c *archival.Coverage) { c.Gaps, c.Lost = c.Gaps.Without(gap), c.Lost.With(gap) })
		}
		if err == nil {
			f.a.env.Log.Warn("no node has a part of the archive, so older messages of these entries are lost", "after", gap.After, "through", gap.Through)
		}
		return err
	})
}
