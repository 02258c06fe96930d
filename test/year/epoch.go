package year

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/turn"
	"moniker/test/sim"
)

// epoch is how a new cluster began that goes on with the state of a lost one.
type epoch struct {
	first id.Index // entries from here on are of the new cluster
	at    id.Time  // cluster time of the state
	last  id.Token // the newest that the lost cluster has granted
	names []lease.Status
}

// recoverSurvivor loses all nodes but one for good, and makes that one a new cluster. Nothing
// is lost.
func recoverSurvivor(y *year) {
	y.c.Await("all messages are answered", y.allAnswered)
	y.c.Await("all nodes have the same state", y.sameState)
	y.awaitArchives()
	survivor := y.node()
	at, last := clock(survivor), applied(survivor)
	y.crashAll()
	y.c.Recover(survivor)
	y.beginEpoch(survivor, at, last)
}

// backUp takes a backup.
func backUp(y *year) {
	y.awaitArchives()
	y.backup = y.node().Backup()
}

// restoreBackup loses all nodes for good, and makes a new cluster from the last backup. What
// happened since is lost.
func restoreBackup(y *year) {
	y.c.Await("all messages are answered", y.allAnswered)
	y.crashAll()
	s, err := y.backup.State()
	y.must(err)
	at, last := s.Time(), s.Applied()
	y.beginEpoch(y.c.Restore(y.backup), at, last)
}

// awaitArchives waits until all archives are complete, because the gaps of a backup or a survivor are final.
func (y *year) awaitArchives() {
	if y.archives != nil {
		y.report(y.archives.awaitComplete())
	}
}

func (y *year) crashAll() {
	for _, n := range y.c.Nodes {
		y.stop(n, false)
	}
}

// beginEpoch notes what the first node of a new cluster begins with, forgets what happened
// after the last entry of its state, and adds other nodes.
func (y *year) beginEpoch(n *sim.Node, at id.Time, last id.Index) {
	y.t.Helper()
	e := epoch{first: last + 1, at: at}
	for _, was := range y.record.events {
		if was.Kind == turn.Granted {
			e.last = max(e.last, was.Token)
		}
	}
	n.View(func(s *fsm.State) { e.names = namesOfPeople(s) })
	y.epochs = append(y.epochs, e)
	y.did["a message was lost with a cluster"] += y.forget(last)
	if y.archives != nil {
		y.archives.beginEpoch(last)
	}
	for range 2 {
		y.start(y.c.Join(member.Voter))
	}
	y.c.AwaitVoters(len(y.c.Nodes))
}

// forget removes what users were told after an entry, and returns how many messages it removed.
func (y *year) forget(last id.Index) int {
	y.record.lose(last)
	y.grants = slices.DeleteFunc(y.grants, func(g grant) bool { return g.answer.Event.Index > last })
	y.refusals = slices.DeleteFunc(y.refusals, func(r refusal) bool { return r.to > last })
	y.mu.Lock()
	defer y.mu.Unlock()
	all := len(y.lines)
	y.lines = slices.DeleteFunc(y.lines, func(l *line) bool { return l.answer.Event.Index > last })
	return all - len(y.lines)
}

func clock(n *sim.Node) (now id.Time) {
	n.View(func(s *fsm.State) { now = s.Time() })
	return now
}

func applied(n *sim.Node) (at id.Index) {
	n.View(func(s *fsm.State) { at = s.Applied() })
	return at
}
