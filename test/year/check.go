package year

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/test/sim"
	"moniker/test/support/ledger"
)

const (
	maxStateBytes   = 1 << 20  // a typical year reaches about a third of this
	maxDataDirBytes = 16 << 20 // per node
)

// checkInvariants checks everything that has happened so far, and returns the violations.
func (y *simulation) checkInvariants() (violations []string) {
	y.t.Helper()
	y.c.Await("all messages are answered", y.allPostsAnswered)
	y.c.Await("all nodes have the same state", y.nodesHaveSameState)
	y.collectEvents()
	events := y.eventLog.sorted()
	names := replayOwnership(events, y.epochs...)
	violations = slices.Concat(y.eventLog.violations, names.violations, checkPosts(y.posts, events), y.checkNicknameClaims(names))
	for _, n := range y.c.Nodes {
		shown := map[string][]history.Message{}
		var owned []lease.Status
		var size int
		var err error
		n.View(func(s *fsm.State) {
			for _, place := range []string{"#lobby", garden} {
				shown[place] = slices.Clone(s.History().Last(place, 1<<20))
			}
			owned, err = userNicknames(s), s.Invariants()
			_ = s.Image().Write(func(b []byte) error { size += len(b); return nil }) // the callback never fails
		})
		for place, messages := range shown {
			violations = append(violations, checkHistory(place, messages, events, roomMessages)...)
		}
		violations = append(violations, names.compareWithState(owned)...)
		if err != nil {
			violations = append(violations, fmt.Sprintf("%s: %v", n.Name, err))
		}
		if dirSize := y.dataDirSize(n); size > maxStateBytes || dirSize > maxDataDirBytes {
			violations = append(violations, fmt.Sprintf("%s has a state of %d bytes and a folder of %d", n.Name, size, dirSize))
		}
	}
	return append(violations, y.archives.check()...)
}

func (y *simulation) allPostsAnswered() bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	return !slices.ContainsFunc(y.posts, func(l *postAttempt) bool { return !l.done })
}

// nodesHaveSameState reports whether all nodes have applied the same entries and have the same state.
func (y *simulation) nodesHaveSameState() bool {
	var at id.Index
	for i, n := range y.c.Nodes {
		if i > 0 && appliedIndex(n) != at {
			return false // skip the much more expensive state digest
		}
		at = appliedIndex(n)
	}
	_, want := y.c.Nodes[0].Digest()
	for _, n := range y.c.Nodes[1:] {
		if i, d := n.Digest(); i != at || d != want {
			return false
		}
	}
	return true
}

// checkNicknameClaims verifies the responses to nickname claims against the recorded events.
func (y *simulation) checkNicknameClaims(n *ownershipModel) (violations []string) {
	for _, g := range y.grants {
		e, known := y.eventLog.events[g.answer.Event]
		if !g.answer.Event.IsZero() && (!known || e.Identity != g.who || e.Key != g.name || e.Token != g.answer.Token) {
			violations = append(violations, fmt.Sprintf("%s was told to have %s by %+v, and the event is %+v", g.who, g.name, g.answer, e))
		}
	}
	for _, r := range y.refusals {
		if r.code != fsm.Taken || !n.wasOwnedByOther(r.name, r.who, r.from, r.to) {
			violations = append(violations, fmt.Sprintf("%s was refused %s with code %d between entries %d and %d, and it was not another's", r.who, r.name, r.code, r.from, r.to))
		}
	}
	return violations
}

// dataDirSize returns the size in bytes of a node's data directory. It tolerates files being deleted concurrently.
func (y *simulation) dataDirSize(n *sim.Node) (size int64) {
	y.must(filepath.WalkDir(n.Dir(), func(_ string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || d.IsDir() {
			return err
		}
		if info, err := d.Info(); err == nil {
			size += info.Size()
		}
		return nil
	}))
	return size
}

// checkScenarioCoverage fails the test if a required scenario did not occur often enough during the year.
func (y *simulation) checkScenarioCoverage() {
	y.t.Helper()
	for _, e := range y.eventLog.events {
		switch {
		case e.Kind == turn.Freed && e.Cause == turn.GraceOver:
			y.scenarioCounts["a grace ended"]++
		case e.Kind == turn.Freed && e.Cause == turn.Unused:
			y.scenarioCounts["a registration ended"]++
		case e.Kind == turn.Granted && e.Cause == turn.WasReserved:
			y.scenarioCounts["an owner returned to a reserved name"]++
		case e.Kind == turn.Said:
			y.scenarioCounts["a message was posted"]++
		}
	}
	y.t.Logf("%v; in the last week the archives had %v", y.scenarioCounts, y.archives.verdict)
	if err := y.archives.verdict.RequireCoverage(2*roomMessages, ledger.Kinds()...); err != nil {
		y.t.Errorf("%v: the year proves nothing", err)
	}
	for what, least := range map[string]int{
		"a grace ended": 20, "a registration ended": 1, "an owner returned to a reserved name": 20,
		"a name was refused": 20, "a snapshot was installed": 40, "a message was posted": 400,
	} {
		if y.scenarioCounts[what] < least {
			y.t.Errorf("%s %d times, want at least %d: the year proves nothing", what, y.scenarioCounts[what], least)
		}
	}
	for _, e := range calendar {
		if y.scenarioCounts[e.name] == 0 {
			y.t.Errorf("%s never", e.name)
		}
	}
}
