package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
)

const restoredInc = id.Incarnation(0xC300000000000003)

// restoreAs starts a new epoch, as the restore of a backup does, and registers restoredInc.
func (st *harness) restoreAs(cluster string, suspend bool) {
	st.t.Helper()
	if _, err := st.s.NextEpoch(cluster, survivingNode()); err != nil {
		st.t.Fatal(err)
	}
	if suspend {
		st.s.SuspendLogins()
	}
	st.reloadFromSnapshot()
	st.index, st.next[restoredInc] = st.s.Applied(), 0
	st.mustApply(0, Register{Node: survivingNode().ID, Incarnation: restoredInc, Version: Newest})
}

func (st *harness) wantSuspended(want bool, after any) {
	st.t.Helper()
	for _, s := range []*State{st.s, cloneViaSnapshot(st.t, st.s)} {
		if s.LoginsSuspended() != want {
			st.t.Fatalf("at level %d after %+v, LoginsSuspended is %t", s.Level(), after, !want)
		}
	}
}

func TestOnlyClosedServerSuspendsLogins(t *testing.T) {
	for level := uint64(1); level <= Newest; level++ {
		for _, c := range []struct {
			set    []int64 // the values that an operator has given the allowlist setting
			closed bool
		}{{nil, level >= 7}, {[]int64{0}, false}, {[]int64{1}, true}} {
			st := newHarnessWithDefaults(t, level)
			for _, value := range c.set {
				st.setSetting(setting.Allowlist, value)
			}
			st.wantSuspended(false, c.set)
			st.restoreAs("c2", false)
			st.wantSuspended(false, "an epoch without a suspension")
			before := st.s.Settings().Get(setting.Allowlist)
			st.restoreAs("c3", true)
			st.wantSuspended(c.closed, c.set)
			st.wantSetting(setting.Allowlist, before)
		}
	}
}

func TestSuspensionEndsOnlyWhenAllowlistIsSet(t *testing.T) {
	for _, level := range []uint64{1, 6, Newest} {
		st := newHarnessWithDefaults(t, level)
		st.setSetting(setting.Allowlist, 1)
		st.restoreAs("c2", true)
		st.restoreAs("c3", false)
		st.wantSuspended(true, "a second epoch")
		commands := []Command{Allow{Identity: alice}, AddOperator{Identity: bob}, Disallow{Identity: alice}}
		for _, d := range setting.Definitions() {
			if d.Name != setting.Allowlist && d.Level <= level {
				commands = append(commands, SetSetting{d.Name, d.DefaultAt(level), alice})
			}
		}
		for _, c := range commands {
			st.mustApply(restoredInc, c)
		}
		st.wantRefused(restoredInc, SetSetting{setting.Allowlist, 2, alice}, BadValue)
		st.wantSuspended(true, "other commands")
		raised := st.fork(t)
		raised.mustApply(0, RaiseLevel{Level: Newest})
		raised.wantSuspended(true, "a raise")

		for _, suspended := range []*harness{st, raised} {
			for _, end := range []SetSetting{{setting.Allowlist, 1, ""}, {setting.Allowlist, 1, alice}, {setting.Allowlist, 0, ""}} {
				fork := suspended.fork(t)
				fork.mustApply(restoredInc, end)
				fork.wantSuspended(false, end)
				fork.wantSetting(setting.Allowlist, end.Value)
			}
		}
	}
}

func TestSuspensionLosesNoKeyRightOrPushTopic(t *testing.T) {
	for level := uint64(Oldest); level <= Newest; level++ {
		st := newHarnessAtLevel(t, level)
		u := st.logInTeamMember("alice")
		u.joinChessRoom()
		st.enableAllowlistFor(u)
		st.mustApply(upgradedIncA, AssignKey{Who: alice, Key: phone})
		st.mustApply(upgradedIncA, AddOperator{Identity: bob})
		u.mustApply(SetPush{Value: profile.Text, Topic: "first"})
		access := func() string {
			s := st.s
			name, _ := s.TeamNick(alice)
			return fmt.Sprintf("%+v", []any{s.ListedKeys(), s.Keys().OfUser(alice), s.Members().Operators(), name, s.IsRoomOperator(chess, alice), s.Profiles().Rows()})
		}
		before := access()
		st.restoreAs("c2", true)
		st.wantSuspended(true, "a restore")
		during := access()
		st.setSetting(setting.Allowlist, 1)
		if after := access(); during != before || after != before {
			t.Errorf("at level %d, before, during and after the suspension:\n%s\n%s\n%s", level, before, during, after)
		}
		st.mustApply(restoredInc, attachWithKey(sessionID(restoredInc, 1), alice, phone, "alice"))
	}
}
