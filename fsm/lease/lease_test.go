package lease

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
	"moniker/test/support/long"
)

func testNick(n int) Nick {
	return Nick{Display: fmt.Sprint("N", n), Key: fmt.Sprint("n", n), Skeletons: [2]string{fmt.Sprint("s", n/2), fmt.Sprint("t", n)}}
}

// respelledNick returns another spelling of testNick(n), with the same key but a different skeleton.
func respelledNick(n int) Nick {
	to := testNick(n)
	to.Display, to.Skeletons = fmt.Sprint("n", n), [2]string{fmt.Sprint("u", n/2), fmt.Sprint("t", n)}
	return to
}

func sessionID(inc id.Incarnation, n uint64) id.Session {
	return id.Session{Incarnation: inc, Number: n}
}

// restoredCopy returns a copy of a table, made by writing and restoring a snapshot.
func restoredCopy(t rapid.TB, from *Table) *Table {
	t.Helper()
	to := New(0)
	tabletest.Copy(t, from.Parts(), to.Parts())
	return to
}

// checkIndexMatchesRebuilt compares the table's index with one rebuilt from a snapshot. It ignores stale entries in
// the session queues of ended incarnations.
func checkIndexMatchesRebuilt(t rapid.TB, original *Table) {
	t.Helper()
	rebuilt := restoredCopy(t, original)
	k, a := original.ix, rebuilt.ix
	for what, pair := range map[string][2]any{
		"looks": {k.bySkeleton, a.bySkeleton}, "owned": {k.namesByOwner, a.namesByOwner}, "at": {k.sessionsByIdentity, a.sessionsByIdentity},
		"carried": {k.sessionsByIncarnation, a.sessionsByIncarnation}, "guests": {k.guests, a.guests},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Fatalf("index %s is %v, should be %v", what, pair[0], pair[1])
		}
	}
	if len(k.ended) != len(a.ended) {
		t.Fatalf("ended are %v, should be %v", k.ended, a.ended)
	}
	for i, e := range k.ended {
		e.queue = slices.DeleteFunc(slices.Clone(e.queue), func(n uint64) bool { return !original.sessions.Has(sessionID(e.inc, n)) })
		if e.inc != a.ended[i].inc || e.at != a.ended[i].at || !slices.Equal(e.queue, a.ended[i].queue) {
			t.Fatalf("ended %d is %v, should be %v", i, e, a.ended[i])
		}
	}
	if have, want := maps.Collect(k.expiries.All()), maps.Collect(a.expiries.All()); !maps.Equal(have, want) {
		t.Fatalf("graces are %v, should be %v", have, want)
	}
}

// Two tables run the same operations and must stay equal, although one of them is occasionally restored from a
// snapshot. Tick gets small work budgets, so that snapshots are also taken in the middle of a cleanup.
func TestRestoredTableBehavesLikeOriginal(t *testing.T) {
	long.ReduceRandomCases()
	rapid.Check(t, func(rt *rapid.T) {
		original, other := New(0), New(0)
		var now id.Time
		next := id.Incarnation(1)
		number := uint64(1)
		for step := range 60 {
			pick := func(n int, what string) int { return rapid.IntRange(0, n-1).Draw(rt, what) }
			now += id.Time(pick(4, "passes"))
			op, a, b := pick(11, "op"), pick(6, "a"), pick(8, "b")
			var outputs [2]string
			for i, tab := range []*Table{original, other} {
				tn := &turn.Turn{}
				tn.Begin(id.Index(step+1), now, 0)
				applyOperation(tab, tn, op, a, b, next, number)
				outputs[i] = fmt.Sprint(tn.Events, tn.Journal.Bytes())
			}
			next, number = next+1, number+1
			if outputs[0] != outputs[1] {
				rt.Fatalf("step %d (%d %d %d): one tells\n%s\nthe other\n%s", step, op, a, b, outputs[0], outputs[1])
			}
			if err := original.Check(); err != nil {
				rt.Fatal(err)
			}
			checkIndexMatchesRebuilt(rt, original)
			due1, ok1 := original.Due()
			if due2, ok2 := other.Due(); due1 != due2 || ok1 != ok2 {
				rt.Fatalf("step %d: due %d %v, %d %v", step, due1, ok1, due2, ok2)
			}
			if pick(3, "restore") == 0 {
				other = restoredCopy(rt, other)
			}
		}
	})
}

// applyOperation applies the operation that op, a and b select, if it is valid in the current state.
func applyOperation(t *Table, tn *turn.Turn, op, a, b int, next id.Incarnation, number uint64) {
	var live []id.Incarnation
	for _, i := range t.Incarnations() {
		if !i.Ended {
			live = append(live, i.ID)
		}
	}
	sessions := t.Sessions()
	switch {
	case len(live) == 0 || op == 0 && len(live) < 4:
		t.Begin(tn, next, id.Node(fmt.Sprint("node", next)), id.Duration(3+a))
	case op <= 2 || len(sessions) == 0:
		who := []id.Identity{"p0", "p1", "p2", id.Guest("g")}[a%4]
		if _, conflict := t.Conflict(testNick(b), who); !conflict {
			t.Attach(tn, Attachment{Session: sessionID(live[a%len(live)], number), Identity: who, Nick: testNick(b)})
		}
	case op == 3:
		s := sessions[a%len(sessions)]
		if _, conflict := t.Conflict(testNick(b), s.Identity); !conflict {
			t.Move(tn, s, testNick(b), Keep{Reserved: id.Duration(b)}, true)
		}
	case op == 4:
		t.Release(tn, sessions[a%len(sessions)], Keep{Reserved: id.Duration(b)}, turn.Quit)
	case op == 5:
		t.Detach(tn, sessions[a%len(sessions)], Keep{Grace: id.Duration(b)}, turn.LinkEnded)
	case op == 9:
		s := sessions[a%len(sessions)]
		var n int
		fmt.Sscanf(s.Nick, "n%d", &n)
		to := []Nick{testNick(n), respelledNick(n)}[b%2]
		if _, conflict := t.Conflict(to, s.Identity); !conflict {
			t.Move(tn, s, to, Keep{}, true)
		}
	case op == 10:
		was := t.Nick(sessions[a%len(sessions)].Nick)
		if _, conflict := t.Conflict(respelledNick(b), was.Owner); !conflict {
			t.Rename(tn, was, respelledNick(b), Keep{Reserved: id.Duration(b)}, "op")
		}
	case op == 7:
		key := testNick(b).Key
		switch n := t.Nick(key); {
		case n.Owner.Guest():
		case n.State != Free:
			t.Register(tn, key, a%3 > 0, "")
		case a%2 == 0:
			if _, conflict := t.Conflict(testNick(b), "p0"); !conflict {
				t.Reserve(tn, testNick(b), "p0", Keep{Reserved: id.Duration(b)}, "op")
			}
		default:
			t.Expel(tn, testNick(b+1).Key, turn.ByOperator, "op")
		}
	case op == 6:
		t.End(tn, live[a%len(live)], id.Duration(b), turn.NodeExited)
	default:
		t.Tick(tn, Keep{id.Duration(b), id.Duration(2 * b)}, a%4)
	}
}

// Readers call Due concurrently under a read lock, so Due must not write.
func TestNextDeadlineQueryIsSafeForConcurrentReaders(t *testing.T) {
	tab := New(0)
	tn := &turn.Turn{}
	tn.Begin(1, 0, 0)
	tab.Begin(tn, 1, "node", 10)
	for n := range uint64(20) {
		tab.Attach(tn, Attachment{Session: sessionID(1, n), Identity: "p", Nick: testNick(int(n))})
		s, _ := tab.Session(sessionID(1, n))
		tab.Detach(tn, s, Keep{Grace: id.Duration(n)}, turn.LinkEnded)
		tab.Attach(tn, Attachment{Session: sessionID(1, n), Identity: "p", Nick: testNick(int(n))})
	}
	done := make(chan id.Time)
	for range 4 {
		go func() { due, _ := tab.Due(); done <- due }()
	}
	for range 4 {
		if due := <-done; due != 10 {
			t.Fatalf("due %d", due)
		}
	}
}

func TestSortedInsertAndRemoveDoNotModifyInput(t *testing.T) {
	list := []int{1, 3, 5}
	withCapacity := append(make([]int, 0, 10), list...)
	if got := insertSorted(withCapacity, 4, func(a, b int) int { return a - b }); !slices.Equal(got, []int{1, 3, 4, 5}) || !slices.Equal(withCapacity, list) {
		t.Fatalf("%v, and the list is %v", got, withCapacity)
	}
	if got := removeSorted(withCapacity, 3, func(a, b int) int { return a - b }); !slices.Equal(got, []int{1, 5}) || !slices.Equal(withCapacity, list) {
		t.Fatalf("%v, and the list is %v", got, withCapacity)
	}
}
