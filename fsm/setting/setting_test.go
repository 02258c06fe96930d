package setting

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// newTableAtLatestLevel returns the defaults of the newest feature level that has added a setting.
func newTableAtLatestLevel() *Table {
	tab := New()
	for _, d := range Definitions() {
		tab.Raise(max(tab.level, d.Level))
	}
	return tab
}

func TestNewDefaultsAreThoseThatChangedAndAreNotSet(t *testing.T) {
	tab := New()
	check := func(since uint64, want ...Name) {
		t.Helper()
		var got []Name
		for _, d := range tab.NewDefaults(since) {
			got = append(got, d.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("from level %d to %d, the new defaults are %q, want %q", since, tab.level, got, want)
		}
	}
	tab.Raise(6)
	check(1)
	tab.Raise(7)
	check(1, Allowlist, Forget, RetentionBytes)
	check(7)
	tab.Set(&turn.Turn{}, Row{Name: Forget, Value: 1})
	check(6, Allowlist, RetentionBytes)
}

func TestDefinitionsAreSortedAndHaveValidDefaults(t *testing.T) {
	all := Definitions()
	if !slices.IsSortedFunc(all, func(a, b Definition) int {
		if a.Name < b.Name {
			return -1
		}
		return 1
	}) {
		t.Error("they are not in the order of names, or one is there twice")
	}
	tab := newTableAtLatestLevel()
	for _, d := range all {
		if d.Default < d.Min || d.Default > d.Max || d.Min < 0 || d.Help == "" || d.Unit != Count && d.Unit != Span {
			t.Errorf("the definition is %+v, want a default within bounds from 0 up, a help text and a known unit", d)
		}
		if got, ok := Define(d.Name); !ok || got != d {
			t.Errorf("Define(%s) is %+v", d.Name, got)
		}
		if tab.Get(d.Name) != d.DefaultAt(tab.level) || tab.Try(d.Name, d.Default) != "" {
			t.Errorf("%s: the default is not in force", d.Name)
		}
	}
	for name, want := range map[Name]int64{
		LeaseTTL: int64(10 * id.Second), LeaseGrace: int64(10 * id.Minute), KeepaliveInterval: int64(3 * id.Second), KeepaliveMisses: 3,
		IdleAway: int64(5 * id.Minute),
	} {
		if tab.Get(name) != want {
			t.Errorf("%s is %d by default, want %d", name, tab.Get(name), want)
		}
	}
}

// After any sequence of attempted changes, the settings stay within their bounds.
func TestSettingsStayWithinBounds(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		tab := newTableAtLatestLevel()
		for range 30 {
			d := rapid.SampledFrom(Definitions()).Draw(rt, "setting")
			v := rapid.OneOf(rapid.Int64Range(d.Min, d.Max), rapid.SampledFrom([]int64{d.Min - 1, d.Max + 1, d.Min, d.Max, math.MaxInt64, math.MinInt64})).Draw(rt, "value")
			if tab.Try(d.Name, v) == "" {
				tab.Set(&turn.Turn{}, Row{Name: d.Name, Value: v, By: "SHA256:a", Wall: 5})
			} else if v >= d.Min && v <= d.Max && d.Name != LeaseTTL && d.Name != KeepaliveInterval && d.Name != KeepaliveMisses {
				rt.Fatalf("%s cannot be %d", d.Name, v)
			}
			if err := tab.Check(); err != nil {
				rt.Fatal(err)
			}
			if tab.Span(KeepaliveInterval)*id.Duration(tab.Get(KeepaliveMisses)) > tab.Span(LeaseTTL) {
				rt.Fatal("a session can outlive its node's lease unheard")
			}
		}
		restored := newTableAtLatestLevel()
		tabletest.Copy(rt, tab.Parts(), restored.Parts())
		for _, def := range Definitions() {
			if restored.Get(def.Name) != tab.Get(def.Name) {
				rt.Fatalf("%s came back as %d from %d", def.Name, restored.Get(def.Name), tab.Get(def.Name))
			}
		}
		if !slices.Equal(restored.Rows(), tab.Rows()) {
			rt.Fatalf("%v came back from %v", restored.Rows(), tab.Rows())
		}
	})
}

func TestSnapshotWithUnknownSettingIsRejected(t *testing.T) {
	var e wire.Encoder
	e.Uint(1)
	(&Row{Name: "no.such"}).Serialize(e.Coder())
	d := wire.NewDecoder(e.Bytes())
	New().Parts()[0].Code(d.Coder())
	if d.Done() == nil {
		t.Fatal("it is taken")
	}
}

func TestChangedDefaultsAreValidAndInOrder(t *testing.T) {
	var level uint64
	for _, c := range changedDefaults {
		d, known := Define(c.name)
		tab := New()
		tab.Raise(c.level)
		if !known || c.level < level || c.level <= d.Level || c.value == d.DefaultAt(c.level-1) {
			t.Errorf("%+v is out of order, or changes nothing", c)
		}
		if tab.Get(c.name) != c.value || tab.IsSet(c.name) || tab.Try(c.name, c.value) != "" {
			t.Errorf("%+v is not in force as a default", c)
		}
		level = c.level
	}
}
