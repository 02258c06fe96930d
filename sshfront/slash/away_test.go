package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
)

func TestSenderIsNotifiedOnceThatRecipientIsAway(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("carol", 1)
	w.runAndApply("carol", "/away  lunch\n with bob ")
	w.Now = w.Now.Add(9*id.Minute + id.Second)
	w.renew(1)
	wantNotice := func(line, want string) {
		t.Helper()
		out, a := w.runAndApply("alice", line)
		if a.Code != fsm.OK || out.Note() != want {
			t.Errorf("%s: answered %d, told %q, want %q", line, a.Code, out.Note(), want)
		}
	}
	wantNotice("/msg carol hello", "carol is away 9 min: lunch with bob")
	wantNotice("/msg carol hello?", "")
	w.runAndApply("carol", "/back")
	wantNotice("/msg carol there you are", "")
	w.runAndApply("carol", "/away")
	wantNotice("/msg carol one thing more", "carol is away")
}

func TestAwayTextIsBounded(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	if got := w.run("alice", "/away "+chineseText(121)); got.Answer != "A reason can have at most 120 characters. Yours has 121." || !got.Refused {
		t.Errorf("/away = %+v, want 121 characters refused", got)
	}
	if _, a := w.runAndApply("alice", "/away "+chineseText(120)); a.Code != fsm.OK {
		t.Errorf("answered %d", a.Code)
	}
	if got := w.run("alice", "/away "+chineseText(120)).Answer; !strings.HasPrefix(got, "You are away: 界") {
		t.Errorf("/away = %q, want 120 characters accepted", got)
	}
}
