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
	"moniker/test/sim"
	"moniker/test/support/ledger"
	"moniker/test/support/ledger/faulty"
	"moniker/test/support/long"
)

// validHistory returns the events and posts that a correct cluster would produce for one nickname and two messages.
func validHistory() (events []turn.Event, lines []*postAttempt) {
	one, two := id.Session{Incarnation: 1, Number: 1}, id.Session{Incarnation: 2, Number: 1}
	said := func(who id.Identity, text string) turn.Event {
		return turn.Event{Kind: turn.Said, Identity: who, Place: garden, Text: text}
	}
	events = []turn.Event{
		{Kind: turn.Granted, Identity: "amy", Key: "fine", Token: 1, Session: one},
		said("amy", "hello"),
		{Kind: turn.Detached, Identity: "amy", Key: "fine", Token: 1, Session: one, At: 5},
		{Kind: turn.Graced, Identity: "amy", Key: "fine", Token: 1, At: 5},
		{Kind: turn.Freed, Cause: turn.GraceOver, Identity: "amy", Key: "fine", Token: 1, At: id.Time(gracePeriod) + 5},
		{Kind: turn.Granted, Identity: "ben", Key: "fine", Token: 2, Session: two, At: id.Time(gracePeriod) + 6},
		said("ben", "bye"),
	}
	for i := range events {
		events[i].ID = id.Event{Index: id.Index(i + 1), Sub: 1}
	}
	ok := func(i int) fsm.Answer { return fsm.Answer{Code: fsm.OK, Event: events[i].ID} }
	return events, []*postAttempt{
		{who: "amy", place: garden, text: "hello", done: true, answer: ok(1)},
		{who: "ben", place: garden, text: "bye", done: true, answer: ok(6)},
		{who: "ben", place: garden, text: "unsent", done: true, err: cluster.ErrUnsent},
	}
}

// TestInvariantViolationsAreDetected injects one fault at a time into a valid history.
func TestInvariantViolationsAreDetected(t *testing.T) {
	for what, inject := range map[string]func(events []turn.Event, lines []*postAttempt) []turn.Event{
		"nothing":           func(e []turn.Event, _ []*postAttempt) []turn.Event { return e },
		"a message is lost": func(e []turn.Event, _ []*postAttempt) []turn.Event { return e[:6] },
		"a message is doubled": func(e []turn.Event, _ []*postAttempt) []turn.Event {
			again := e[6]
			again.ID.Index++
			return append(e, again)
		},
		"a message that was not sent is there": func(e []turn.Event, l []*postAttempt) []turn.Event {
			l[1].answer, l[1].err = fsm.Answer{}, cluster.ErrUnsent
			return e
		},
		"an author was told another id": func(e []turn.Event, l []*postAttempt) []turn.Event {
			l[0].answer.Event.Sub++
			return e
		},
		"a grace ends early": func(e []turn.Event, _ []*postAttempt) []turn.Event {
			e[4].At -= 6
			return e
		},
		"a grace ends late": func(e []turn.Event, _ []*postAttempt) []turn.Event {
			e[4].At += id.Time(maxExpiryDelay) + 1
			return e
		},
		"a name is given to another in its grace": func(e []turn.Event, _ []*postAttempt) []turn.Event { return append(e[:4:4], e[5:]...) },
		"a token is granted twice": func(e []turn.Event, _ []*postAttempt) []turn.Event {
			e[5].Token = 1
			return e
		},
	} {
		t.Run(what, func(t *testing.T) {
			events, lines := validHistory()
			events = inject(events, lines)
			violations := append(replayOwnership(events).violations, checkPosts(lines, events)...)
			if (len(violations) == 0) != (what == "nothing") {
				t.Errorf("found: %q", violations)
			}
		})
	}
}

func TestWronglyRefusedClaimIsDetected(t *testing.T) {
	events, _ := validHistory()
	n := replayOwnership(events)
	for _, c := range []struct {
		who      id.Identity
		from, to id.Index
		just     bool
	}{
		{"ben", 3, 3, true},  // amy owns the nickname during its grace period
		{"ben", 3, 5, true},  // amy owned the nickname when ben claimed it
		{"ben", 5, 5, false}, // the nickname is free
		{"ben", 6, 6, false}, // ben owns the nickname himself
		{"amy", 2, 4, false}, // amy owns the nickname herself
		{"amy", 5, 6, true},  // ben gets the nickname during amy's claim
	} {
		if got := n.wasOwnedByOther("fine", c.who, c.from, c.to); got != c.just {
			t.Errorf("%s is refused it between %d and %d: %v", c.who, c.from, c.to, got)
		}
	}
}

func TestReusedEventIDIsDetected(t *testing.T) {
	events, _ := validHistory()
	r := newEventLog()
	for _, node := range []string{"n1", "n2"} {
		for _, e := range events {
			r.add(node, e)
		}
	}
	if len(r.violations) > 0 {
		t.Fatalf("found in a sound history: %q", r.violations)
	}
	other := events[1]
	other.Text = "something else"
	r.add("n3", other)
	if len(r.violations) != 1 {
		t.Error("an id that means two events was not found")
	}
	r.markLostAfter(5)
	r.add("n4", events[5])
	if len(r.violations) != 2 {
		t.Error("an id that a lost cluster gave out was not found")
	}
}

// TestWrongNicknameStateInNewEpochIsDetected injects one fault at a time into the nicknames that a new cluster starts
// with. Ben owns "fine" under token 2, and the lost cluster has granted tokens up to 7.
func TestWrongNicknameStateInNewEpochIsDetected(t *testing.T) {
	for what, inject := range map[string]func(e *epoch){
		"nothing":                func(*epoch) {},
		"the name is missing":    func(e *epoch) { e.names = nil },
		"it is another's":        func(e *epoch) { e.names[0].Owner = "amy" },
		"it keeps its token":     func(e *epoch) { e.names[0].Token = 2 },
		"its token was granted":  func(e *epoch) { e.names[0].Token = 7 },
		"its grace is shortened": func(e *epoch) { e.names[0].Until-- },
		"it is registered":       func(e *epoch) { e.names[0].Registered = true },
		"a name appears": func(e *epoch) {
			e.names = append(e.names, lease.Status{Ownership: lease.Ownership{Nick: sim.Nick("new")}})
		},
	} {
		t.Run(what, func(t *testing.T) {
			events, _ := validHistory()
			at := events[6].At + id.Time(id.Hour)
			e := epoch{first: 8, at: at, last: 7, names: []lease.Status{{
				Ownership: lease.Ownership{Nick: sim.Nick("fine"), Owner: "ben", Token: 8},
				State:     lease.Grace, Until: at.Add(gracePeriod),
			}}}
			inject(&e)
			if violations := replayOwnership(events, e).violations; (len(violations) == 0) != (what == "nothing") {
				t.Errorf("found: %q", violations)
			}
		})
	}
}

// TestMismatchBetweenNodeStateAndEventsIsDetected compares correct and incorrect node states with a valid history.
func TestMismatchBetweenNodeStateAndEventsIsDetected(t *testing.T) {
	events, _ := validHistory()
	right := lease.Status{Ownership: lease.Ownership{Nick: sim.Nick("fine"), Owner: "ben", Token: 2}, State: lease.Held}
	wrong := right
	wrong.Token = 1
	for what, state := range map[string][]lease.Status{"nothing": {right}, "the name is missing": {}, "an old token": {wrong}, "a name too many": {right, wrong}} {
		if violations := replayOwnership(events).compareWithState(state); (len(violations) == 0) != (what == "nothing") {
			t.Errorf("%s: found %q", what, violations)
		}
	}
	hello := history.Message{ID: events[1].ID, From: "amy", Text: "hello"}
	bye := history.Message{ID: events[6].ID, From: "ben", Text: "bye"}
	other := bye
	other.Text = "hi"
	for what, shown := range map[string][]history.Message{"nothing": {hello, bye}, "the order": {bye, hello},
		"a message is missing": {bye}, "a text": {hello, other}} {
		if violations := checkHistory(garden, shown, events, 10); (len(violations) == 0) != (what == "nothing") {
			t.Errorf("%s: found %q", what, violations)
		}
	}
}

// TestFaultyArchivesAreDetected injects one bug at a time into the archives of a new cluster. After some traffic, it
// rolls back one node's archive to force a backfill.
func TestFaultyArchivesAreDetected(t *testing.T) {
	long.Only(t, "it simulates a cluster for each faulty archive")
	for name, c := range map[string]struct {
		plant func(cluster.ArchiveStore) cluster.ArchiveStore
		law   string
	}{
		"drops rows":             {faulty.DropsRows, ledger.Kept},
		"fills with nothing":     {faulty.BackfillsWithoutRows, ledger.Kept},
		"keeps older":            {faulty.IgnoresRevisions, ledger.Erased},
		"ignores erasures":       {faulty.IgnoresErasures, ledger.Erased},
		"fills without erasures": {faulty.BackfillsWithoutErasures, ledger.Erased},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				y := newSimulation(t, Options{Seed: 1})
				defer y.c.Close()
				y.c.WrapArchive = c.plant
				restartNodesInTurn(y)
				y.runTraffic(30)
				violations := y.checkInvariants()
				for _, w := range y.archives.writers {
					w.Do(ledger.Forget, y.randomServingNode().Node)
				}
				y.runTraffic(80)
				archiveFaultEvent(rollBackArchive)(y)
				violations = append(violations, y.checkInvariants()...)
				if !slices.ContainsFunc(violations, func(b string) bool { return strings.HasPrefix(b, c.law) }) {
					t.Errorf("%q is not found broken: %q", c.law, violations)
				}
			})
		})
	}
}

// TestRollbackOfAllDataDirsIsDetected restores an older copy of every data directory. The nodes then agree with each
// other, but have lost messages that they had accepted.
func TestRollbackOfAllDataDirsIsDetected(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster to test the checks")
	synctest.Test(t, func(t *testing.T) {
		y := newSimulation(t, Options{Seed: 1})
		defer y.c.Close()
		y.runTraffic(40)
		if violations := y.checkInvariants(); len(violations) > 0 {
			t.Fatalf("found before: %q", violations)
		}
		y.stopAll()
		putBack := map[*sim.Node]func(){}
		for _, n := range y.c.Nodes {
			putBack[n] = n.BackUpDisk()
		}
		y.startAll()
		y.runTraffic(40)
		y.c.Await("all messages are answered", y.allPostsAnswered)
		y.stopAll()
		for _, n := range y.c.Nodes {
			putBack[n]()
		}
		y.startAll()
		if violations := y.checkInvariants(); !slices.ContainsFunc(violations, func(b string) bool { return strings.Contains(b, "which are not the last") }) {
			t.Errorf("no room without its last messages was found: %q", violations)
		}
	})
}
