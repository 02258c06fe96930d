package draft

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
)

func TestOldestDraftsAreEvictedAtMemoryLimit(t *testing.T) {
	for _, size := range []int{1, MaxBytes} {
		tab := New()
		capacity := MaxAll / (draftOverhead + size)
		who := func(n int) id.Identity { return id.Identity(fmt.Sprint(n)) }
		keep := func(tab *Table, n int) {
			tab.Keep(&turn.Turn{Index: id.Index(n)}, who(n), Text{"#lobby", []string{strings.Repeat("x", size)}})
		}
		for n := range capacity + 9 {
			keep(tab, n+1)
		}
		other := New()
		tabletest.Copy(t, tab.Parts(), other.Parts())
		for _, tab := range []*Table{tab, other} {
			keep(tab, capacity+10)
			if err := tab.Check(id.Index(capacity + 10)); err != nil {
				t.Error(err)
			}
			_, dropped := tab.NewestOf(who(10))
			_, kept := tab.NewestOf(who(11))
			if dropped || !kept || tab.drafts.Len() != capacity {
				t.Errorf("%d drafts of %d bytes are kept, want the newest %d", tab.drafts.Len(), size, capacity)
			}
		}
	}
}

// The bound in bytes is a literal, because released feature levels depend on it.
func TestDraftsPerUserAreBounded(t *testing.T) {
	for size, want := range map[int]int{1: MaxEach, MaxBytes: (256 << 10) / (draftOverhead + MaxBytes)} {
		tab, tn := New(), &turn.Turn{Index: 1000}
		for n := range 100 {
			tab.Add(tn, "alice", Text{fmt.Sprint("#", n), []string{strings.Repeat("x", size)}})
		}
		other := New()
		tabletest.Copy(t, tab.Parts(), other.Parts())
		if all := other.All("alice"); len(all) != want || all[0].Place != fmt.Sprint("#", 100-want) || other.Check(tn.Index) != nil {
			t.Errorf("%d drafts of %d bytes are kept, want the newest %d: %v", len(all), size, want, other.Check(tn.Index))
		}
	}
}
