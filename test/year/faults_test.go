package year

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/test/ledger"
	"moniker/test/ledger/faulty"
	"moniker/test/long"
	"moniker/test/sim"
)

// sound returns the history of one name and two messages, as a correct cluster has it.
func sound() (events []turn.Event, lines []*line) {
	one, two := id.Session{Incarnation: 1, Number: 1}, id.Session{Incarnation: 2, Number: 1}
	said := func(who id.Identity, text string) turn.Event {
		return turn.Event{Kind: turn.Said, Identity: who, Place: garden, Text: text}
	}
	events = []turn.Event{
		{Kind: turn.Granted, Identity: "amy", Key: "fine", Token: 1, Session: one},
		said("amy", "hello"),
		{Kind: turn.Detached, Identity: "amy", Key: "fine", Token: 1, Session: one, At: 5},
		{Kind: turn.Graced, Identity: "amy", Key: "fine", Token: 1, At: 5},
		{Kind: turn.Freed, Why: turn.GraceOver, Identity: "amy", Key: "fine", Token: 1, At: id.Time(grace) + 5},
		{Kind: turn.Granted, Identity: "ben", Key: "fine", Token: 2, Session: two, At: id.Time(grace) + 6},
		said("ben", "bye"),
	}
	for i := range events {
		events[i].ID = id.Event{Index: id.Index(i + 1), Sub: 1}
	}
	ok := func(i int) fsm.Answer { return fsm.Answer{Code: fsm.OK, Event: events[i].ID} }
	return events, []*line{
		{who: "amy", place: garden, text: "hello", done: true, answer: ok(1)},
		{who: "ben", place: garden, text: "bye", done: true, answer: ok(6)},
		{who: "ben", place: garden, text: "unsent", done: true, err: cluster.ErrUnsent},
	}
}

// TestBrokenLawsAreFound plants one fault at a time in a sound history.
func TestBrokenLawsAreFound(t *testing.T) {
	for what, plant := range map[string]func(events []turn.Event, lines []*line) []turn.Event{
		"nothing":           func(e []turn.Event, _ []*line) []turn.Event { return e },
		"a message is lost": func(e []turn.Event, _ []*line) []turn.Event { return e[:6] },
		"a message is doubled": func(e []turn.Event, _ []*line) []turn.Event {
			again := e[6]
			again.ID.Index++
			return append(e, again)
		},
		"a message that was not sent is there": func(e []turn.Event, l []*line) []turn.Event {
			l[1].answer, l[1].err = fsm.Answer{}, cluster.ErrUnsent
			return e
		},
		"an author was told another id": func(e []turn.Event, l []*line) []turn.Event {
			l[0].answer.Event.Sub++
			return e
		},
		"a grace ends early": func(e []turn.Event, _ []*line) []turn.Event {
			e[4].At -= 6
			return e
		},
		"a grace ends late": func(e []turn.Event, _ []*line) []turn.Event {
			e[4].At += id.Time(late) + 1
			return e
		},
		"a name is given to another in its grace": func(e []turn.Event, _ []*line) []turn.Event { return append(e[:4:4], e[5:]...) },
		"a token is granted twice": func(e []turn.Event, _ []*line) []turn.Event {
			e[5].Token = 1
			return e
		},
	} {
		t.Run(what, func(t *testing.T) {
			events, lines := sound()
			events = plant(events, lines)
			broken := append(follow(events).broken, checkLines(lines, events)...)
			if (len(broken) == 0) != (what == "nothing") {
				t.Errorf("found: %q", broken)
			}
		})
	}
}

func TestUnjustRefusalIsFound(t *testing.T) {
	events, _ := sound()
	n := follow(events)
	for _, c := range []struct {
		who      id.Identity
		from, to id.Index
		just     bool
	}{
		{"ben", 3, 3, true},  // amy has it, in its grace
		{"ben", 3, 5, true},  // amy had it when he asked
		{"ben", 5, 5, false}, // it is free
		{"ben", 6, 6, false}, // it is his
		{"amy", 2, 4, false}, // it is hers
		{"amy", 5, 6, true},  // ben gets it meanwhile
	} {
		if got := n.anothers("fine", c.who, c.from, c.to); got != c.just {
			t.Errorf("%s is refused it between %d and %d: %v", c.who, c.from, c.to, got)
		}
	}
}

func TestRepeatedEventIDIsFound(t *testing.T) {
	events, _ := sound()
	r := newRecord()
	for _, node := range []string{"n1", "n2"} {
		for _, e := range events {
			r.add(node, e)
		}
	}
	if len(r.broken) > 0 {
		t.Fatalf("found in a sound history: %q", r.broken)
	}
	other := events[1]
	other.Text = "something else"
	r.add("n3", other)
	if len(r.broken) != 1 {
		t.Error("an id that means two events was not found")
	}
	r.lose(5)
	r.add("n4", events[5])
	if len(r.broken) != 2 {
		t.Error("an id that a lost cluster gave out was not found")
	}
}

// TestWrongNewEpochIsFound plants one fault at a time in the names with which a new cluster goes
// on. Ben has "fine" under token 2, and the lost cluster has granted token 7.
func TestWrongNewEpochIsFound(t *testing.T) {
	for what, plant := range map[string]func(e *epoch){
		"nothing":                func(*epoch) {},
		"the name is missing":    func(e *epoch) { e.names = nil },
		"it is another's":        func(e *epoch) { e.names[0].Owner = "amy" },
		"it keeps its token":     func(e *epoch) { e.names[0].Token = 2 },
		"its token was granted":  func(e *epoch) { e.names[0].Token = 7 },
		"its grace is shortened": func(e *epoch) { e.names[0].Until-- },
		"it is registered":       func(e *epoch) { e.names[0].Registered = true },
		"a name appears":         func(e *epoch) { e.names = append(e.names, lease.Status{Name: lease.Name{Nick: sim.Name("new")}}) },
	} {
		t.Run(what, func(t *testing.T) {
			events, _ := sound()
			at := events[6].At + id.Time(id.Hour)
			e := epoch{first: 8, at: at, last: 7, names: []lease.Status{{
				Name:  lease.Name{Nick: sim.Name("fine"), Owner: "ben", Token: 8},
				State: lease.Grace, Until: at.Add(grace),
			}}}
			plant(&e)
			if broken := follow(events, e).broken; (len(broken) == 0) != (what == "nothing") {
				t.Errorf("found: %q", broken)
			}
		})
	}
}

// TestWrongStateIsFound compares states of a node with a sound history.
func TestWrongStateIsFound(t *testing.T) {
	events, _ := sound()
	right := lease.Status{Name: lease.Name{Nick: sim.Name("fine"), Owner: "ben", Token: 2}, State: lease.Held}
	wrong := right
	wrong.Token = 1
	for what, state := range map[string][]lease.Status{"nothing": {right}, "the name is missing": {}, "an old token": {wrong}, "a name too many": {right, wrong}} {
		if broken := follow(events).compare(state); (len(broken) == 0) != (what == "nothing") {
			t.Errorf("%s: found %q", what, broken)
		}
	}
	hello := history.Message{ID: events[1].ID, From: "amy", Text: "hello"}
	bye := history.Message{ID: events[6].ID, From: "ben", Text: "bye"}
	other := bye
	other.Text = "hi"
	for what, shown := range map[string][]history.Message{"nothing": {hello, bye}, "the order": {bye, hello}, "a message is missing": {bye}, "a text": {hello, other}} {
		if broken := checkHistory(garden, shown, events, 10); (len(broken) == 0) != (what == "nothing") {
			t.Errorf("%s: found %q", what, broken)
		}
	}
}

// TestFaultyArchivesAreFound plants one fault at a time in the archives of a new cluster. After some traffic
// one node gets an older copy of its archive.
func TestFaultyArchivesAreFound(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	for name, c := range map[string]struct {
		plant func(cluster.ArchiveStore) cluster.ArchiveStore
		law   string
	}{
		"drops rows":             {faulty.DropsRows, ledger.Kept},
		"fills with nothing":     {faulty.FillsWithNothing, ledger.Kept},
		"keeps older":            {faulty.KeepsOlder, ledger.Erased},
		"ignores erasures":       {faulty.IgnoresErasures, ledger.Erased},
		"fills without erasures": {faulty.FillsWithoutErasures, ledger.Erased},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				y := found(t, Options{Seed: 1})
				defer y.c.Close()
				y.c.PlantInArchive = c.plant
				beginArchive(y)
				y.live(30)
				broken := y.check()
				for _, w := range y.archives.writers {
					w.Do(ledger.Forget, y.node().Node)
				}
				y.live(80)
				harmArchive(putArchiveBack)(y)
				broken = append(broken, y.check()...)
				if !slices.ContainsFunc(broken, func(b string) bool { return strings.HasPrefix(b, c.law) }) {
					t.Errorf("%q is not found broken: %q", c.law, broken)
				}
			})
		})
	}
}

// TestOldDataIsFound puts an older copy of all folders back, so that the nodes agree, and have
// lost what was accepted since.
func TestOldDataIsFound(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	synctest.Test(t, func(t *testing.T) {
		y := found(t, Options{Seed: 1})
		defer y.c.Close()
		y.live(40)
		if broken := y.check(); len(broken) > 0 {
			t.Fatalf("found before: %q", broken)
		}
		y.stopAll()
		putBack := map[*sim.Node]func(){}
		for _, n := range y.c.Nodes {
			putBack[n] = n.CopyDisk()
		}
		y.startAll()
		y.live(40)
		y.c.Await("all messages are answered", y.allAnswered)
		y.stopAll()
		for _, n := range y.c.Nodes {
			putBack[n]()
		}
		y.startAll()
		if broken := y.check(); !slices.ContainsFunc(broken, func(b string) bool { return strings.Contains(b, "which are not the last") }) {
			t.Errorf("no room without its last messages was found: %q", broken)
		}
	})
}
