package ban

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
)

func restoredCopy(t *rapid.T, tab *Table) *Table {
	restored := New()
	tabletest.Copy(t, tab.Parts(), restored.Parts())
	return restored
}

// The table must match a plain map while bans are added, replaced, lifted and expired, and across snapshot restores.
func TestBansAgreeWithModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		tab, want, now := New(), map[Key]id.Time{}, id.Time(1)
		for range 60 {
			k := Key{rapid.SampledFrom([]string{"", "#r"}).Draw(rt, "place"), Out, fmt.Sprint("p", rapid.IntRange(0, 3).Draw(rt, "who"))}
			if rapid.IntRange(0, 3).Draw(rt, "guest") == 0 {
				k.Subject = string(id.Guest(k.Subject))
			}
			if k.Place == "" && rapid.Bool().Draw(rt, "network") {
				k.Subject = "192.0.2.0/2" + k.Subject[len(k.Subject)-1:]
			}
			tn := &turn.Turn{Now: now}
			switch rapid.IntRange(0, 6).Draw(rt, "op") {
			case 6:
				tab.Forget(tn, k.Subject)
				if id.Identity(k.Subject).Guest() {
					maps.DeleteFunc(want, func(other Key, _ id.Time) bool { return other.Subject == k.Subject })
				}
			case 0:
				tab = restoredCopy(rt, tab)
			case 1:
				if b, ok := tab.Get(k); ok {
					tab.End(tn, b, turn.ByOperator, "", "")
					delete(want, k)
				}
			case 2:
				now = now.Add(id.Duration(rapid.IntRange(0, 10).Draw(rt, "passes")))
				tab.Tick(&turn.Turn{Now: now}, 100)
				for k, until := range want {
					if until > 0 && until <= now {
						delete(want, k)
					}
				}
			default:
				until := id.Time(0)
				if duration := rapid.IntRange(0, 10).Draw(rt, "for"); duration > 0 {
					until = now.Add(id.Duration(duration))
				}
				tab.Put(tn, Ban{ID: k, Until: until})
				want[k] = until
			}
			checkMatchesModel(rt, tab, want)
			checkIndexesMatchRebuilt(rt, tab)
		}
		tab.Drop(&turn.Turn{}, "#r")
		if tab.Size("#r") > 0 || tab.Check() != nil {
			rt.Fatal("rows are left of a room that is gone")
		}
	})
}

// checkIndexesMatchRebuilt compares the indexes with those rebuilt from a snapshot.
func checkIndexesMatchRebuilt(t *rapid.T, original *Table) {
	rebuilt := restoredCopy(t, original)
	for name, pair := range map[string][2]any{
		"of": {original.byPlace, rebuilt.byPlace}, "guests": {original.byGuest, rebuilt.byGuest},
		"ends": {maps.Collect(original.expiries.All()), maps.Collect(rebuilt.expiries.All())}, "networks": {original.networks, rebuilt.networks},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) && fmt.Sprint(pair[0]) != fmt.Sprint(pair[1]) {
			t.Fatalf("index %s is %v, rebuilt it is %v", name, pair[0], pair[1])
		}
	}
}

func checkMatchesModel(t *rapid.T, tab *Table, want map[Key]id.Time) {
	if err := tab.Check(); err != nil {
		t.Fatal(err)
	}
	n, networks := 0, []string{}
	for _, place := range tab.Places() {
		all := tab.In(place)
		n += len(all)
		if !slices.IsSortedFunc(all, func(a, b Ban) int { return a.ID.Compare(b.ID) }) {
			t.Fatalf("%s: %v", place, all)
		}
		for _, b := range all {
			if until, ok := want[b.ID]; !ok || until != b.Until {
				t.Fatalf("%+v stands, want until %d: %v", b, until, ok)
			}
			if Network(b.ID.Subject) {
				networks = append(networks, b.ID.Subject)
			}
		}
	}
	if n != len(want) || !slices.Equal(tab.Networks().List, networks) {
		t.Fatalf("%d rows, want %d; networks %v, want %v", n, len(want), tab.Networks().List, networks)
	}
}

func TestSubjectInCIDRNotationIsRecognizedAsNetwork(t *testing.T) {
	for s, want := range map[string]bool{
		"192.0.2.0/24": true, "2001:db8::/32": true, "::ffff:1.2.3.4/128": true, "SHA256:abc/def": false, "192.0.2.0": false,
		"/24": false, "1.2.3.4/": false, "1.2.3.4/1234": false, "1.2.3.4/a": false, "abc/1": false, "": false, "1.2.3.4/2/3": false,
	} {
		if got := Network(s); got != want {
			t.Errorf("%q: %v", s, got)
		}
	}
}

func TestCheckRejectsInvalidRows(t *testing.T) {
	for name, b := range map[string]Ban{
		"no kind":             {ID: Key{Subject: "p"}},
		"nobody":              {ID: Key{Kind: Out}},
		"a network in a room": {ID: Key{"#r", Out, "1.2.3.4/32"}},
		"a network is muted":  {ID: Key{"", Mute, "1.2.3.4/32"}},
		"over before it was":  {ID: Key{"", Mute, "p"}, Until: -1},
	} {
		tab := New()
		tab.rows.Put(b)
		if tab.Check() == nil {
			t.Errorf("%s: all is well", name)
		}
	}
}
