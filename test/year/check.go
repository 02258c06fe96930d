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
	"moniker/test/ledger"
	"moniker/test/sim"
)

const (
	maxState  = 1 << 20  // bytes of the state; a year has about a third
	maxFolder = 16 << 20 // bytes of a node's folder
)

// check returns how all that happened so far breaks the laws.
func (y *year) check() (broken []string) {
	y.t.Helper()
	y.c.Await("all messages are answered", y.allAnswered)
	y.c.Await("all nodes have the same state", y.sameState)
	y.listen()
	events := y.record.sorted()
	names := follow(events, y.epochs...)
	broken = slices.Concat(y.record.broken, names.broken, checkLines(y.lines, events), y.checkNames(names))
	for _, n := range y.c.Nodes {
		shown := map[string][]history.Message{}
		var owned []lease.Status
		var size int
		var err error
		n.View(func(s *fsm.State) {
			for _, place := range []string{"#lobby", garden} {
				shown[place] = slices.Clone(s.History().Last(place, 1<<20))
			}
			owned, err = namesOfPeople(s), s.Invariants()
			_ = s.Image().Write(func(b []byte) error { size += len(b); return nil }) // no step fails
		})
		for place, messages := range shown {
			broken = append(broken, checkHistory(place, messages, events, y.keeps)...)
		}
		broken = append(broken, names.compare(owned)...)
		if err != nil {
			broken = append(broken, fmt.Sprintf("%s: %v", n.Name, err))
		}
		if folder := y.folderSize(n); size > maxState || folder > maxFolder {
			broken = append(broken, fmt.Sprintf("%s has a state of %d bytes and a folder of %d", n.Name, size, folder))
		}
	}
	if y.archives != nil {
		broken = append(broken, y.archives.check()...)
	}
	return broken
}

func (y *year) allAnswered() bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	return !slices.ContainsFunc(y.lines, func(l *line) bool { return !l.done })
}

// sameState reports whether all nodes have applied the same entries and have the same state.
func (y *year) sameState() bool {
	var at id.Index
	for i, n := range y.c.Nodes {
		if i > 0 && applied(n) != at {
			return false // a digest of the whole state costs much more
		}
		at = applied(n)
	}
	_, want := y.c.Nodes[0].Digest()
	for _, n := range y.c.Nodes[1:] {
		if i, d := n.Digest(); i != at || d != want {
			return false
		}
	}
	return true
}

// checkNames compares what users were told about names with the events.
func (y *year) checkNames(n *names) (broken []string) {
	for _, g := range y.grants {
		e, known := y.record.events[g.answer.Event]
		if !g.answer.Event.IsZero() && (!known || e.Identity != g.who || e.Key != g.name || e.Token != g.answer.Token) {
			broken = append(broken, fmt.Sprintf("%s was told to have %s by %+v, and the event is %+v", g.who, g.name, g.answer, e))
		}
	}
	for _, r := range y.refusals {
		if r.code != fsm.Taken || !n.anothers(r.name, r.who, r.from, r.to) {
			broken = append(broken, fmt.Sprintf("%s was refused %s with code %d between entries %d and %d, and it was not another's", r.who, r.name, r.code, r.from, r.to))
		}
	}
	return broken
}

// folderSize returns the number of bytes in a node's folder. Files may vanish meanwhile.
func (y *year) folderSize(n *sim.Node) (size int64) {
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

// checkEffort fails the test if something that a year must have did not happen.
func (y *year) checkEffort() {
	y.t.Helper()
	for _, e := range y.record.events {
		switch {
		case e.Kind == turn.Freed && e.Why == turn.GraceOver:
			y.did["a grace ended"]++
		case e.Kind == turn.Freed && e.Why == turn.Unused:
			y.did["a registration ended"]++
		case e.Kind == turn.Granted && e.Why == turn.WasReserved:
			y.did["an owner returned to a reserved name"]++
		case e.Kind == turn.Said:
			y.did["a message was posted"]++
		}
	}
	y.t.Logf("%v; in the last week the archives had %v", y.did, y.archives.verdict)
	if err := y.archives.verdict.Enough(2*fewMessages, ledger.Kinds()...); err != nil {
		y.t.Errorf("%v: the year proves nothing", err)
	}
	for what, least := range map[string]int{
		"a grace ended": 20, "a registration ended": 1, "an owner returned to a reserved name": 20,
		"a name was refused": 20, "a snapshot was installed": 40, "a message was posted": 2 * roomMessages,
	} {
		if y.did[what] < least {
			y.t.Errorf("%s %d times, want at least %d: the year proves nothing", what, y.did[what], least)
		}
	}
	for _, e := range calendar {
		if y.did[e.name] == 0 {
			y.t.Errorf("%s never", e.name)
		}
	}
}
