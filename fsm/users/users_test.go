package users

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
)

func newTurnAt(now id.Time) *turn.Turn {
	tn := &turn.Turn{}
	tn.Begin(1, now, id.Wall(now))
	return tn
}

func TestRecentIdempotencyKeysAreRetained(t *testing.T) {
	tab := New(neverHasNick)
	line := func(n int) KeyedPost { return KeyedPost{fmt.Sprint(n), id.Event{Index: id.Index(n + 1)}} }
	for n := range 3 * MaxKeyedPosts {
		tab.RecordPost(newTurnAt(0), "p", line(n), MaxKeyedPosts)
		for m := range n + 1 {
			got, found := tab.FindPost("p", fmt.Sprint(m))
			if want := m > n-MaxKeyedPosts; found != want || found && got != line(m).At {
				t.Fatalf("after %d, line %d is %v, %v", n, m, got, found)
			}
		}
		if _, found := tab.FindPost("q", fmt.Sprint(n)); found {
			t.Fatal("another said it")
		}
	}
	if err := tab.Check(); err != nil {
		t.Fatal(err)
	}
}

// Recording more idempotency keys in a table must not change an earlier clone of the table.
func TestRecordingIdempotencyKeyDoesNotModifyClonedTable(t *testing.T) {
	tab := New(neverHasNick)
	for n := range 3 * MaxKeyedPosts {
		tab.RecordPost(newTurnAt(0), "p", KeyedPost{ID: fmt.Sprint(n)}, MaxKeyedPosts)
		clone := tabletest.Clone(tab.Parts())
		before := clone()
		tab.RecordPost(newTurnAt(0), "p", KeyedPost{ID: "later"}, MaxKeyedPosts)
		if !bytes.Equal(before, clone()) {
			t.Fatalf("after %d the clone changed", n)
		}
	}
}

func neverHasNick(id.Identity) bool { return false }

// The eviction queue must always yield the least recently seen user who owns no nickname, even after a snapshot
// restore. The test finds the expected user by sorting.
func TestEvictionQueueYieldsLeastRecentlySeenUser(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		named := map[id.Identity]bool{}
		hasName := func(who id.Identity) bool { return named[who] }
		tab := New(hasName)
		for range 60 {
			who := id.Identity(fmt.Sprint("p", rapid.IntRange(0, 8).Draw(rt, "who")))
			now := newTurnAt(id.Time(rapid.IntRange(0, 5).Draw(rt, "now")))
			switch rapid.IntRange(0, 4).Draw(rt, "op") {
			case 0:
				tab.Forget(now, who)
			case 1:
				tab.RecordOffline(now, who)
			case 2:
				named[who] = !named[who]
				tab.NicksChanged(who)
			case 3:
				restored := New(hasName)
				tabletest.Copy(rt, tab.Parts(), restored.Parts())
				tab = restored
			default:
				tab.RecordOnline(now, who, "nick")
			}
			if err := tab.Check(); err != nil {
				rt.Fatal(err)
			}
			gone := slices.DeleteFunc(tab.rows.Sorted(), func(p User) bool { return named[p.ID] })
			slices.SortStableFunc(gone, func(a, b User) int { return cmp.Compare(a.LastSeen, b.LastSeen) })
			if got, ok := tab.LongestGone(); ok != (len(gone) > 0) || ok && got != gone[0].ID {
				rt.Fatalf("gone longest is %s, %v, want the first of %v", got, ok, gone)
			}
		}
	})
}
