package fsm

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// formatOwnerLog formats the ownership log of a nickname as "kind.reason" pairs, oldest first.
func formatOwnerLog(s *State, key string) string {
	var all []string
	for _, e := range s.OwnerLog().OfNick(key) {
		all = append(all, fmt.Sprintf("%d.%d", e.Kind, e.Cause))
	}
	return strings.Join(all, " ")
}

func TestNickOwnershipLogRecordsEveryChange(t *testing.T) {
	st := newHarness(t)
	s := sessionID(incA, 1)
	token := st.attach(s, alice, nick("alice")).Token
	st.attach(sessionID(incB, 1), alice, nick("alice"))
	st.mustApply(0, Exit{incA})
	st.tick()
	st.mustApply(incB, Kick{sessionID(incB, 1), bob})
	st.advanceTime(grace)
	st.renew(incB)
	st.tick()
	st.attach(sessionID(incB, 2), bob, nick("alice"))
	want := []struct {
		kind turn.Kind
		why  turn.Cause
	}{
		{turn.Granted, turn.WasFree}, {turn.Attached, turn.ItsOwner}, {turn.Detached, turn.NodeExited},
		{turn.Detached, turn.ByOperator}, {turn.Graced, turn.ByOperator}, {turn.Freed, turn.GraceOver}, {turn.Granted, turn.WasFree},
	}
	got := st.s.OwnerLog().OfNick("alice")
	if len(got) != len(want) {
		t.Fatalf("the log is %+v", got)
	}
	for i, e := range got {
		if e.Kind != want[i].kind || e.Cause != want[i].why || e.Nick != "alice" {
			t.Errorf("%d is %+v, want %v", i, e, want[i])
		}
	}
	if e := got[0]; e.Token != token || e.Identity != alice || e.Node != "n1" || e.Session != s {
		t.Errorf("the first is %+v", e)
	}
	if e := got[3]; e.By != bob || e.Node != "n2" {
		t.Errorf("the kick is %+v", e)
	}
	if e := got[6]; e.Identity != bob || e.Token != token+1 || e.At != st.now {
		t.Errorf("the last is %+v", e)
	}
	before := formatOwnerLog(st.s, "alice")
	st.reloadFromSnapshot()
	if after := formatOwnerLog(st.s, "alice"); after != before {
		t.Errorf("restored to %s from %s", after, before)
	}
}

func TestNickOwnershipLogIsBounded(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitNameTrail, 6)
	st.setSetting(setting.LimitTrail, 100)
	for i := range 40 { // each iteration logs three ownership changes
		n, s := nick(fmt.Sprint("n", i)), sessionID(incA, uint64(i+1))
		st.attach(s, id.Identity(fmt.Sprint("SHA256:p", i)), n)
		st.mustApply(incA, Detach{Session: s})
	}
	if got := st.s.OwnerLog().Len(); got != 100 {
		t.Fatalf("%d are remembered", got)
	}
	if first, last := formatOwnerLog(st.s, "n0"), formatOwnerLog(st.s, "n39"); first != "" || len(strings.Fields(last)) != 3 {
		t.Fatalf("of the first %q, of the last %q", first, last)
	}
	for i := range 10 {
		s := sessionID(incB, uint64(i+1))
		st.attach(s, "SHA256:p39", nick("n39"))
		st.mustApply(incB, Detach{Session: s})
	}
	if got := strings.Fields(formatOwnerLog(st.s, "n39")); len(got) != 6 {
		t.Fatalf("of one name %v", got)
	}
	st.reloadFromSnapshot()
	st.attach(sessionID(incB, 50), "SHA256:p39", nick("n39"))
	if got := st.s.OwnerLog().Len(); got > 100 {
		t.Fatalf("%d are remembered after a restore", got)
	}
}
