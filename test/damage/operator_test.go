package damage

import (
	"fmt"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/member"
	"moniker/test/sim"
)

// backup is a backup, with the past as of its last entry.
type backup struct {
	*sim.Backup
	past *past
}

func (w *world) anyNode() *sim.Node { return pick(w.rand, w.c.Nodes) }

// check has a node read its whole archive.
func (w *world) check(n *sim.Node) {
	found, err := n.Archive().Check(w.patience())
	w.logf("%s is checked: %q; %+v", n.Name, found, n.Archive().Report().Coverage)
	if err != nil {
		w.breach(repairsEnd, fmt.Errorf("the check of %s: %w", n.Name, err))
	}
	w.disks[n].unchecked = false
	w.disks[n].invisible = false
	w.judgeChecked(n)
}

// checkAll checks all nodes, and waits until they have filled what they can.
func (w *world) checkAll() {
	for _, n := range w.c.Nodes {
		w.check(n)
	}
	w.settle()
	w.judgeAlarms()
}

func (w *world) checkWithNodeDown() {
	if len(w.c.Nodes) < 3 {
		return
	}
	down := w.anyNode()
	w.logf("%s is down", down.Name)
	w.reached["checks with a node down"]++
	down.Crash()
	for _, n := range w.c.Others(down) {
		w.check(n)
	}
	w.pass(2 * time.Second)
	down.Start()
	w.catchUp()
}

// eachNode returns the first error of a test of all nodes.
func (w *world) eachNode(test func(*sim.Node) error) func() error {
	return func() error {
		for _, n := range w.c.Nodes {
			if err := test(n); err != nil {
				return fmt.Errorf("%s %w; %+v", n.Name, err, n.Archive().Report())
			}
		}
		return nil
	}
}

func (w *world) settle() {
	w.breach(repairsEnd, w.eventually(w.eachNode(func(n *sim.Node) error {
		r := n.Archive().Report()
		if open := r.Lacks().Without(r.Unfillable...); len(open) > 0 {
			return fmt.Errorf("neither fills %v nor calls it unfillable", open)
		}
		return nil
	})))
}

// mend does what the manual says after damage: check, perhaps fill from a backup, and accept the loss of the rest.
func (w *world) mend() {
	w.checkAll()
	if w.rand.IntN(2) == 0 {
		w.importBackup()
	}
	w.breach(repairsEnd, w.eventually(w.eachNode(w.acceptLoss)))
	w.judgeMended()
	w.judgeAlarms()
}

// acceptLoss accepts each loss once, because the other nodes must follow. It returns nil if the node lacks nothing.
func (w *world) acceptLoss(n *sim.Node) error {
	w.judgeLost(n)
	r := n.Archive().Report()
	open := r.Unfillable
	for _, other := range w.c.Others(n) {
		open = open.Without(other.Archive().Report().Accepted()...)
	}
	if len(open) > 0 {
		err := n.Archive().AcceptLoss(w.patience(), r.Unfillable)
		w.logf("the loss of %v is accepted on %s: %v", r.Unfillable, n.Name, err)
		if err != nil {
			return fmt.Errorf("refuses to accept a loss: %w", err)
		}
		w.past.accepted = w.past.accepted.Union(r.Unfillable)
		w.reached["accepted losses"]++
	}
	return complete(n)
}

func complete(n *sim.Node) error {
	if r := n.Archive().Report(); !r.Complete() {
		return fmt.Errorf("reports that it lacks %v", r.Lacks())
	}
	return nil
}

// join adds a voter, whose disk may be so slow that the next act meets its copy.
func (w *world) join() {
	if len(w.c.Nodes) > 3 {
		return
	}
	w.admit().ArchiveFile.Slow(0)
}

func (w *world) admit() *sim.Node {
	n, err := w.c.Admit(w.patience(), w.c.Leader(), member.Voter)
	w.must(err)
	n.ArchiveFile.Slow(time.Duration(w.rand.IntN(2)) * 4 * time.Second)
	w.logf("%s joins", n.Name)
	w.reached["joins"]++
	w.disks[n] = &disk{wounds: wounds{beyondRows: true, proofless: true}}
	w.c.AwaitVoters(len(w.c.Nodes))
	w.catchUp()
	return n
}

// remove removes a node as soon as `admin node remove` allows it. The only node gets a successor first.
func (w *world) remove() {
	old := w.anyNode()
	if len(w.c.Nodes) == 1 {
		defer w.admit().ArchiveFile.Slow(0)
	}
	rest := w.c.Others(old)
	w.must(w.eventually(func() error { return rest[0].Lead(w.patience(), rest[0].ID) }))
	err := w.eventually(func() error {
		if only := rest[0].Status(w.patience()).OnlyOn(old.ID); len(only) > 0 {
			w.reached["refused removals"]++
			return fmt.Errorf("%s cannot be removed, because only it has %v", old.Name, only)
		}
		return nil
	})
	if err != nil {
		w.breach(repairsEnd, err)
		return
	}
	w.logf("%s is removed", old.Name)
	w.reached["removals"]++
	w.excuseUnchecked(rest)
	w.must(rest[0].Do(fsm.RemoveMember{Node: old.ID}))
	w.must(rest[0].AwaitNoVote(w.patience(), old.ID))
	old.Crash()
	w.c.Nodes = rest
	w.catchUp()
}

// excuseUnchecked excuses the messages that the remaining nodes lack, and that one of them still believes it has.
func (w *world) excuseUnchecked(rest []*sim.Node) {
	left := w.past.ranks(w.copies(rest...))
	for _, n := range rest {
		if !w.disks[n].unchecked {
			continue
		}
		r := n.Archive().Report()
		for m := range w.disks[n].destroyed {
			if left[m] < m.owed && (m.truth == erased || !slices.ContainsFunc(m.entries, r.Lacks().Contains)) {
				m.owed = left[m]
				w.reached["excused: messages removed before a check"]++
			}
		}
	}
}

func (w *world) backUp() {
	n := w.anyNode()
	w.catchUp()
	w.breach(repairsEnd, w.eventually(func() error {
		b, err := n.TryBackup()
		if err != nil {
			return fmt.Errorf("%s takes no backup: %w", n.Name, err)
		}
		w.logf("backup %d is taken on %s: %+v", len(w.backups), n.Name, b.Archive().Coverage)
		w.reached["backups"]++
		w.backups = append(w.backups, backup{b, w.past.clone()})
		return nil
	}))
}

// importBackup fills from a backup. That fills only what a node knows that it lacks, so all nodes are checked first.
func (w *world) importBackup() {
	if len(w.backups) == 0 {
		return
	}
	if slices.ContainsFunc(w.c.Nodes, func(n *sim.Node) bool { return w.disks[n].unchecked }) {
		w.checkAll()
	}
	i, n := w.rand.IntN(len(w.backups)), w.anyNode()
	b := w.backups[i].Archive()
	err := n.Archive().Import(w.patience(), b.Coverage, func(put func(archival.Batch) error) error { return put(b.Batch) })
	w.logf("%s is filled from backup %d: %+v", n.Name, i, n.Archive().Report().Coverage)
	if err != nil {
		w.breach(repairsEnd, fmt.Errorf("%s refuses a backup: %w", n.Name, err))
		return
	}
	w.pass(followTime)
	if w.past.owe(b.Batch) > 0 {
		w.reached["imports of a last copy"]++
	}
}

func (w *world) restore() {
	if len(w.backups) == 0 {
		return
	}
	i := w.rand.IntN(len(w.backups))
	b := w.backups[i]
	w.logf("backup %d is restored", i)
	w.reached["restores"]++
	w.backups = w.backups[:i+1] // later ones have another past
	w.past = b.past.clone()
	has := w.past.ranks(b.Archive().Batch)
	for _, m := range w.past.messages {
		m.owed = has[m]
	}
	lacks := len(b.Archive().Coverage.Lacks()) > 0
	w.disks[w.c.Restore(b.Backup)] = &disk{wounds: wounds{beyondRows: lacks, proofless: lacks}}
	w.catchUp()
}

func (w *world) recover() {
	n := w.anyNode()
	w.logf("%s is recovered", n.Name)
	w.reached["recoveries"]++
	w.excuse(w.copies(w.c.Nodes...), w.copies(n))
	w.c.Recover(n)
	for _, e := range w.copies(n).Erasures {
		if e.OfRecovery() && !slices.Contains(w.past.erasures, e) {
			w.past.erasures = append(w.past.erasures, e)
		}
	}
	w.catchUp()
}
