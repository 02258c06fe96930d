package fsm

import (
	"fmt"
	"slices"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// wantSetting checks the value of a setting, also in a replica that is restored from a snapshot.
func (st *harness) wantSetting(name setting.Name, want int64) {
	st.t.Helper()
	for _, s := range []*State{st.s, cloneViaSnapshot(st.t, st.s)} {
		if got := s.Settings().Get(name); got != want {
			st.t.Fatalf("at level %d, %s is %d, want %d", s.Level(), name, got, want)
		}
	}
}

func TestNewClusterAdmitsNoUserFromItsFirstEntry(t *testing.T) {
	st := &harness{t: t, s: New(), term: 1, next: map[id.Incarnation]uint64{}}
	st.mustApply(0, Bootstrap{"c1", nodeA, "n1", "a:1", "a:2", Newest})
	st.wantSetting(setting.Allowlist, 1)
	st.mustApply(0, Register{Node: nodeA, Incarnation: incA, Version: Newest})
	st.mustApply(0, RaiseLevel{Level: Newest})
	login := Attach{Session: sessionID(incA, 1), Identity: alice, Nick: nick("alice")}
	st.wantRefused(incA, login, NotAllowed)
	st.allowGuests().wantRefused(incA, Attach{Session: sessionID(incA, 1), Identity: carol, Nick: nick("carol")}, NotAllowed)

	for _, admit := range []Command{Allow{Identity: alice}, AddOperator{Identity: alice}, SetSetting{setting.Allowlist, 0, ""}} {
		fork := st.fork(t)
		fork.mustApply(incA, admit)
		fork.mustApply(incA, login)
	}
}

func TestNewClusterHasDefaultsOfItsLevel(t *testing.T) {
	for _, c := range []struct {
		level                   uint64
		allowlist, forget, size int64
		selfErasure             Code
	}{
		{6, 0, 1, 4e9, OK},
		{7, 1, 0, 0, NoForget},
	} {
		st := newHarnessWithDefaults(t, c.level)
		st.wantSetting(setting.Allowlist, c.allowlist)
		st.wantSetting(setting.Forget, c.forget)
		st.wantSetting(setting.RetentionBytes, c.size)
		if rows := st.s.Settings().Rows(); len(rows) > 0 {
			t.Errorf("at level %d, a new cluster has set %+v", c.level, rows)
		}
		st.mustApply(incA, Allow{Identity: alice})
		s := sessionID(incA, 1)
		if got := st.applyCommand(incA, ForgetSelf{s, st.attach(s, alice, nick("alice")).Token}).Code; got != c.selfErasure {
			t.Errorf("at level %d, ForgetSelf is answered %q", c.level, got)
		}
	}
}

// A value that an operator has set stays, even if it equals the earlier default.
func TestRaiseChangesOnlyDefaults(t *testing.T) {
	for _, from := range []uint64{1, 3, 6} {
		for _, c := range []SetSetting{
			{}, {setting.Forget, 1, alice}, {setting.Forget, 0, alice}, {setting.RetentionBytes, 4e9, alice}, {setting.RetentionBytes, 5000, alice},
		} {
			if _, newer := RefuseNewer(c, from); newer {
				continue
			}
			for _, viaSnapshot := range []bool{false, true} {
				t.Run(fmt.Sprint("from ", from, c, viaSnapshot), func(t *testing.T) {
					st := newHarnessAtLevel(t, from)
					want := summarizeState(newHarnessWithDefaults(t, 6).s).values
					want[setting.Forget], want[setting.RetentionBytes] = 0, 0
					if c.Name != "" {
						st.mustApply(upgradedIncA, c)
						want[c.Name] = c.Value
					}
					if viaSnapshot {
						st.reloadFromSnapshot()
					}
					st.mustApply(0, RaiseLevel{Level: 7})
					for _, s := range []*State{st.s, cloneViaSnapshot(t, st.s)} {
						for name, got := range summarizeState(s).values {
							if got != want[name] {
								t.Errorf("%s is %d, want %d", name, got, want[name])
							}
						}
					}
				})
			}
		}
	}
}

func TestRaiseNeverChangesWhoMayLogIn(t *testing.T) {
	everyKey, listedKey := []id.Fingerprint{alice.First(), bob.First()}, []id.Fingerprint{alice.First()}
	for _, from := range []uint64{1, 3, 6} {
		for name, c := range map[string]struct {
			row      setting.Row // after the raise
			admitted []id.Fingerprint
		}{
			"open by default": {setting.Row{Value: 0, By: bob}, everyKey},
			"opened":          {setting.Row{Value: 0, By: alice}, everyKey},
			"closed":          {setting.Row{Value: 1, By: alice}, listedKey},
		} {
			t.Run(fmt.Sprint(name, " at level ", from), func(t *testing.T) {
				st := newHarnessAtLevel(t, from)
				st.mustApply(upgradedIncA, Allow{Identity: alice})
				wantEvents := []turn.Kind{turn.SettingSet, turn.LevelRaised}
				if c.row.By == alice {
					st.setSetting(setting.Allowlist, c.row.Value)
					wantEvents = wantEvents[1:]
				}
				before := st.keysThatCanLogIn(everyKey...)
				st.mustApply(0, RaiseLevel{Level: 7, By: bob})
				st.wantEvents(wantEvents...)
				st.wantSetting(setting.Allowlist, c.row.Value)
				if row, _ := st.s.Settings().Row(setting.Allowlist); row.By != c.row.By {
					t.Errorf("the row is %+v", row)
				}
				if after := st.keysThatCanLogIn(everyKey...); !slices.Equal(before, c.admitted) || !slices.Equal(after, c.admitted) {
					t.Errorf("%v could log in, and now %v can, want %v", before, after, c.admitted)
				}
			})
		}
	}
}

func TestRaiseThatDoesNotReachLevel7StoresNoSetting(t *testing.T) {
	heldBack := newHarnessWithDefaults(t, 6)
	heldBack.wantRefused(0, RaiseLevel{Level: 7}, HeldBack)
	for _, st := range []*harness{heldBack, newHarnessAtLevel(t, 6)} {
		if rows := st.s.Settings().Rows(); len(rows) > 0 {
			t.Errorf("the settings are %+v", rows)
		}
	}
}
