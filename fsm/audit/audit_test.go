package audit

import (
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
)

func eventAt(n int) id.Event { return id.Event{Index: id.Index(n), Sub: 1} }

func TestAuditLogIsBoundedByCountAndBytes(t *testing.T) {
	for _, c := range []struct {
		name           string
		command, error int
		kept           int
	}{
		{"short", 0, 0, MaxEntries},
		{"long", MaxCommand, MaxError, MaxBytes / (entryOverhead + MaxCommand + MaxError)},
	} {
		tab := New()
		total := c.kept + 10
		for n := 1; n <= total; n++ {
			tab.Begin(&turn.Turn{}, Entry{ID: eventAt(n), Command: strings.Repeat("x", c.command)})
			if c.error > 0 && !tab.End(&turn.Turn{}, eventAt(n), Result{Exit: 1, Error: strings.Repeat("y", c.error)}) {
				t.Fatalf("%s: act %d has no result", c.name, n)
			}
		}
		if all := tab.Entries(); len(all) != c.kept || all[len(all)-1].ID != eventAt(total) {
			t.Errorf("%s: %d acts are kept, want the newest %d", c.name, len(all), c.kept)
		}
		if tab.End(&turn.Turn{}, eventAt(1), Result{}) {
			t.Errorf("%s: an act that was dropped has a result", c.name)
		}
		other := New()
		tabletest.Copy(t, tab.Parts(), other.Parts())
		for _, tab := range []*Table{tab, other} {
			tab.Begin(&turn.Turn{}, Entry{ID: eventAt(total + 1)})
			if err := tab.Check(id.Index(total + 1)); err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		}
		if a, b := tabletest.Bytes(tab.Parts()), tabletest.Bytes(other.Parts()); string(a) != string(b) {
			t.Errorf("%s: the restored table has other acts", c.name)
		}
	}
}

func TestUserEntriesDoNotEvictOperatorEntries(t *testing.T) {
	tab := New()
	const last = MaxEntries + 2*MaxByUsers
	for n := 1; n <= last; n++ {
		if n < MaxEntries || n == last {
			tab.Begin(&turn.Turn{}, Entry{ID: eventAt(n)})
		} else {
			tab.AddByUser(&turn.Turn{}, Entry{ID: eventAt(n)})
		}
	}
	all := tab.Entries()
	if len(all) != MaxEntries+MaxByUsers {
		t.Fatalf("%d acts are kept", len(all))
	}
	for i, want := range map[int]int{0: 1, MaxEntries - 1: last - MaxByUsers, len(all) - 1: last} {
		if all[i].ID != eventAt(want) {
			t.Errorf("act %d is %v, want %v", i, all[i].ID, eventAt(want))
		}
	}
}
