package fsm

import (
	"strings"
	"testing"

	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

func TestMotdIsStoredAndLengthLimited(t *testing.T) {
	st := newHarness(t).allowGuests()
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	st.mustApply(incA, SetMotd{"disks are changed at noon", alice})
	st.wantEvents(turn.MotdSet)
	st.reloadFromSnapshot()
	if m := st.s.Settings().Motd(); m.Text != "disks are changed at noon" || m.By != alice || m.Nick != "alice" {
		t.Fatalf("it is %+v", m)
	}
	st.mustApply(incA, SetMotd{"disks are changed at noon", bob}) // an unchanged text emits no event
	st.wantEvents()
	st.setSetting(setting.LimitMotd, 10)
	if a := st.wantRefused(incA, SetMotd{strings.Repeat("ü", 11), alice}, TooLong); a.Refusal.Limit != 10 {
		t.Fatalf("refused with %+v", a.Refusal)
	}
	st.mustApply(incA, SetMotd{strings.Repeat("ü", 10), alice})
	st.mustApply(incA, SetMotd{"", ""})
	st.reloadFromSnapshot()
	if m := st.s.Settings().Motd(); m.Text != "" {
		t.Fatalf("it is %+v", m)
	}
}
