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

// epoch describes the start of a new cluster that continues from the state of a lost cluster.
type epoch struct {
	first id.Index // first log index of the new cluster
	at    id.Time  // cluster time of the state from which the new cluster continues
	last  id.Token // the highest fencing token that the lost cluster granted
	names []lease.Status
}

// recoverFromSurvivingNode simulates the permanent loss of all nodes but one, and recovers a new cluster from the
// survivor. No data is lost.
func recoverFromSurvivingNode(y *simulation) {
	y.c.Await("all messages are answered", y.allPostsAnswered)
	y.c.Await("all nodes have the same state", y.nodesHaveSameState)
	y.awaitArchives()
	survivor := y.randomServingNode()
	at, last := clusterTime(survivor), appliedIndex(survivor)
	y.crashAll()
	y.c.Recover(survivor)
	y.beginEpoch(survivor, at, last)
}

// backUp takes a backup.
func backUp(y *simulation) {
	y.awaitArchives()
	y.backup = y.randomServingNode().Backup()
}

// restoreBackup simulates the permanent loss of all nodes, and restores a new cluster from the last backup. All
// changes made after the backup are lost.
func restoreBackup(y *simulation) {
	y.c.Await("all messages are answered", y.allPostsAnswered)
	y.crashAll()
	s, err := y.backup.State()
	y.must(err)
	at, last := s.Time(), s.Applied()
	y.beginEpoch(y.c.Restore(y.backup), at, last)
}

// awaitArchives waits until all archives are complete. It is needed before a backup or a recovery from one node,
// because a cluster that starts from a single archive can never fill that archive's gaps.
func (y *simulation) awaitArchives() {
	y.failOnViolations(y.archives.awaitComplete())
}

func (y *simulation) crashAll() {
	for _, n := range y.c.Nodes {
		y.stop(n, false)
	}
}

// beginEpoch records the initial state of a new cluster whose first node is n. It discards everything recorded after
// the given index, and adds two more nodes.
func (y *simulation) beginEpoch(n *sim.Node, at id.Time, last id.Index) {
	y.t.Helper()
	e := epoch{first: last + 1, at: at}
	for _, was := range y.eventLog.events {
		if was.Kind == turn.Granted {
			e.last = max(e.last, was.Token)
		}
	}
	n.View(func(s *fsm.State) { e.names = userNicknames(s) })
	y.epochs = append(y.epochs, e)
	y.scenarioCounts["a message was lost with a cluster"] += y.discardResultsAfter(last)
	y.archives.beginEpoch(last)
	for range 2 {
		y.start(y.c.Join(member.Voter))
	}
	y.c.AwaitVoters(len(y.c.Nodes))
}

// discardResultsAfter discards the events and responses recorded after the given index, and returns the number of
// discarded posts.
func (y *simulation) discardResultsAfter(last id.Index) int {
	y.eventLog.markLostAfter(last)
	y.grants = slices.DeleteFunc(y.grants, func(g grant) bool { return g.answer.Event.Index > last })
	y.refusals = slices.DeleteFunc(y.refusals, func(r refusal) bool { return r.to > last })
	y.mu.Lock()
	defer y.mu.Unlock()
	all := len(y.posts)
	y.posts = slices.DeleteFunc(y.posts, func(l *postAttempt) bool { return l.answer.Event.Index > last })
	return all - len(y.posts)
}

func clusterTime(n *sim.Node) (now id.Time) {
	n.View(func(s *fsm.State) { now = s.Time() })
	return now
}

func appliedIndex(n *sim.Node) (at id.Index) {
	n.View(func(s *fsm.State) { at = s.Applied() })
	return at
}
