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
	"moniker/test/ledger"
	"moniker/test/ledger/scribe"
	"moniker/test/sim"
)

const (
	// fillTime is the time within which every archive must be complete, after all faults have ended.
	fillTime = 60 * time.Second
	minKept  = 100 // messages that the archives of a conclusive run had to keep
)

// checkArchives checks the laws "History is kept" and "Nothing erased comes back".
func checkArchives(h *History) (found []Finding) {
	v := h.judgeArchives()
	for _, law := range []string{ledger.Kept, ledger.Erased} {
		for _, breach := range v.Breaches[law] {
			found = append(found, Finding{By: law, What: breach})
		}
	}
	for _, what := range h.Incomplete {
		found = append(found, Finding{By: ledger.Kept, What: what})
	}
	if err := v.Enough(minKept, ledger.Kinds()...); err != nil {
		found = append(found, Finding{By: "effort", What: fmt.Sprintf("%v: the run is inconclusive", err)})
	}
	return found
}

// judgeArchives judges the acts of the writers together with the posts of the other clients.
func (h *History) judgeArchives() ledger.Verdict {
	l := ledger.Ledger{Acts: slices.Clone(h.Archives.Acts), Looks: h.Archives.Looks}
	for _, op := range h.Ops {
		a := ledger.Act{Span: ledger.Span{To: ledger.Never}, Kind: ledger.Post, Who: string(op.Who), Place: room, Text: op.Text}
		if op.Outcome == OK {
			a.Span, a.Outcome = scribe.At(op.Event.Index), ledger.Done
		}
		if op.Kind == Post && (op.Outcome == OK || op.Outcome == Unknown) {
			l.Acts = append(l.Acts, a)
		}
	}
	return l.Judge()
}

// archives has the load and the faults of the nodes' archives.
type archives struct {
	w    *testCluster
	book *scribe.Book

	mu        sync.Mutex
	processes []*cluster.Node // all that have ever run
	destroyed archival.Ranges // entries of which a fault has destroyed the last copy

	copies map[*hostNode]sim.ArchiveCopy // only the goroutine that injects faults uses it
}

func newArchives(w *testCluster) *archives {
	a := &archives{w: w, copies: map[*hostNode]sim.ArchiveCopy{}}
	a.book = scribe.NewBook(a.newest)
	return a
}

func (a *archives) processStarted(n *cluster.Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.processes = append(a.processes, n)
}

// newest returns the newest entry that any process has applied.
func (a *archives) newest() (at id.Index) {
	a.mu.Lock()
	all := a.processes
	a.mu.Unlock()
	for _, n := range all {
		at = max(at, scribe.Applied(n))
	}
	return at
}

// startClients starts two writers, a reader that also asks nodes that are cut off or behind, and an operator.
func (a *archives) startClients(all *sync.WaitGroup, seed uint64) {
	every := func(lane uint64, least, most int, do func(*cluster.Node), end func()) {
		c := &client{w: a.w, rand: rand.New(rand.NewPCG(seed, 200+lane))}
		all.Go(func() {
			defer end()
			for ; a.w.running(); c.sleep(least, most) {
				if at, ok := a.w.pick(c.rand); ok {
					do(at.node)
				}
			}
		})
	}
	for lane := range uint64(2) {
		writer := a.book.NewWriter(rand.New(rand.NewPCG(seed, 300+lane)))
		every(lane, 20, 200, writer.Act, writer.Leave)
	}
	every(2, 100, 900, func(n *cluster.Node) { _ = a.book.Look(n, a.lost) }, func() {})
	every(3, 1000, 5000, a.acceptLoss, func() {})
}

// acceptLoss gives up those gaps of a node in which a fault has destroyed a last copy.
func (a *archives) acceptLoss(n *cluster.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	for _, gap := range n.Archive().Report().Unfillable {
		entries := archival.Ranges{gap}
		if len(entries.Within(a.lost())) > 0 && n.Archive().AcceptLoss(ctx, entries) == nil {
			a.w.rec.note("the loss of %v is accepted on %s", entries, n.Name())
		}
	}
}

// didEnough reports whether the writers have done every kind of act.
func (a *archives) didEnough() bool {
	acts := a.book.Ledger().Acts
	return !slices.ContainsFunc(ledger.Kinds(), func(k ledger.Kind) bool {
		return !slices.ContainsFunc(acts, func(a ledger.Act) bool { return a.Kind == k && a.Outcome == ledger.Done })
	})
}

// onlyIn returns the entries that the archives of some hosts have, and those of no host that stays.
func (a *archives) onlyIn(gone func(*hostNode) bool) (only archival.Ranges) {
	var others []archival.Range
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	for _, h := range a.w.hosts {
		for _, r := range h.ArchiveFile.Has() {
			if gone(h) {
				only = only.With(r)
			} else if !h.removed {
				others = append(others, r)
			}
		}
	}
	return only.Without(others...)
}

// lost returns the entries that the laws allow to be lost.
func (a *archives) lost() archival.Ranges {
	lost := a.onlyIn(func(h *hostNode) bool { return h.removed })
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.destroyed {
		lost = lost.With(r)
	}
	return lost
}

// harm destroys the archives of some hosts, and records what no other host has.
func (a *archives) harm(destroy func(*hostNode), hosts ...*hostNode) {
	only := a.onlyIn(func(h *hostNode) bool { return slices.Contains(hosts, h) })
	a.mu.Lock()
	for _, r := range only {
		a.destroyed = a.destroyed.With(r)
	}
	a.mu.Unlock()
	if len(only) > 0 {
		a.w.rec.note("the last copy of %v is destroyed", only)
	}
	for _, h := range hosts {
		destroy(h)
	}
}

// finish waits until the archives of the hosts are complete, and reads them. It returns how they break the
// law.
func (a *archives) finish(hosts []*hostNode) (broken []string) {
	end := time.Now().Add(fillTime)
	for _, h := range hosts {
		var err error
		a.w.await(max(time.Until(end), time.Second), func() bool {
			a.acceptLoss(h.Node.Node)
			err = a.book.Look(h.Node.Node, a.lost)
			return err == nil
		})
		r := h.Archive().Report()
		// A gap that no member has stays open while a member gives no answer, such as one that has never run.
		waits := len(r.Gaps) > 0 && len(r.Gaps.Without(a.lost()...)) == 0 && len(a.w.c.Nodes) > len(a.w.all())
		if err != nil && !waits {
			broken = append(broken, fmt.Sprintf("the archive of %s is not complete %v after all faults ended: %v; %+v", h.Name, fillTime, err, r))
		}
		if len(r.Lost) > 0 && len(a.lost()) == 0 {
			broken = append(broken, fmt.Sprintf("the archive of %s calls %v lost, and no fault has destroyed the last copy of an entry", h.Name, r.Lost))
		}
	}
	return broken
}

// whileDown returns a fault that harms the archive of a host while it is down.
func whileDown(what string, destroy func(*archives, *hostNode)) func(*testCluster, *rand.Rand, time.Duration) (string, func()) {
	return func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
		h := w.randomIdle(r)
		did, restart := w.crash(h)
		if did == "" {
			return "", nil
		}
		return did + ", and its archive " + what, func() {
			if !h.Running() {
				w.archives.harm(func(h *hostNode) { destroy(w.archives, h) }, h)
			}
			restart()
		}
	}
}

func (*archives) delete(h *hostNode) { h.ArchiveFile.Delete() }
func (*archives) damage(h *hostNode) { h.ArchiveFile.Damage() }

// putBack replaces an archive by the last copy of it.
func (a *archives) putBack(h *hostNode) { h.ArchiveFile.Put(a.copies[h]) }

// copyAll copies the archives of the hosts that run.
func (a *archives) copyAll() {
	for _, h := range a.w.idle() {
		if c, err := h.ArchiveFile.Copy(); err == nil {
			a.copies[h] = c
		}
	}
}

func damageArchive(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomIdle(r)
	if h == nil {
		return "", nil
	}
	w.archives.harm(w.archives.damage, h)
	return "the archive of " + h.Name + " is damaged", nil
}

// deleteAllArchives destroys every copy, unless a host is away.
func deleteAllArchives(w *testCluster, r *rand.Rand, long time.Duration) (string, func()) {
	hosts := w.idle()
	did, restart := crashAll(w, r, long)
	w.archives.harm(w.archives.delete, hosts...)
	return did + ", and the archives of " + namesOf(hosts) + " are deleted", restart
}

// someIdle returns one idle host or all of them.
func someIdle(w *testCluster, r *rand.Rand) []*hostNode {
	if h := w.randomIdle(r); h != nil && r.IntN(3) > 0 {
		return []*hostNode{h}
	}
	return w.idle()
}

func failArchives(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	hosts := someIdle(w, r)
	set := func(err error) {
		for _, h := range hosts {
			h.ArchiveFile.Fail(err)
		}
	}
	set(syscall.ENOSPC)
	return "writes to the archives of " + namesOf(hosts) + " fail", func() { set(nil) }
}

func slowArchives(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	hosts, write := someIdle(w, r), time.Duration(100+r.IntN(2000))*time.Millisecond
	set := func(d time.Duration) {
		for _, h := range hosts {
			h.ArchiveFile.Slow(d)
		}
	}
	set(write)
	return fmt.Sprintf("writes to the archives of %s take %v", namesOf(hosts), write), func() { set(0) }
}
